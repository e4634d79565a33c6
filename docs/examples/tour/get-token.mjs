// Prints a token that proves a service's identity to another system. Set COLONNADE_URL first.
// Usage: node get-token.mjs KEY_FILE AUDIENCE
import { readFileSync } from 'node:fs';
import { post } from './post.mjs';

const [keyFile, audience] = process.argv.slice(2);
const identity = await post('/identity/token', readFileSync(keyFile, 'utf8').trim());
const { token } = await post('/identity/renew', identity.token, { audience });
console.log(token);
