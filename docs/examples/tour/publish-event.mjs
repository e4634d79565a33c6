// Publishes one event as a service, over HTTP and without any library. Set COLONNADE_URL first.
// Usage: node publish-event.mjs KEY_FILE TYPE JSON
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { post } from './post.mjs';

const [keyFile, type, data] = process.argv.slice(2);
const { token } = await post('/identity/token', readFileSync(keyFile, 'utf8').trim());

// If you retry, send the same ID, and Colonnade will store the event only once.
const id = randomUUID();
await post('/events', token, { id, type, data: JSON.parse(data) });
console.log(`published ${id}`);
