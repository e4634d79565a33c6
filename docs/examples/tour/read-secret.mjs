// Prints a service's database login, to show that it has it. Set COLONNADE_URL first.
// Usage: node read-secret.mjs KEY_FILE
import { readFileSync } from 'node:fs';
import { post } from './post.mjs';

const [keyFile] = process.argv.slice(2);
const { token } = await post('/identity/token', readFileSync(keyFile, 'utf8').trim());

const response = await fetch(`${process.env.COLONNADE_URL}/identity/pillars`, {
  headers: { authorization: `Bearer ${token}` },
});
const { items, detail } = await response.json();
if (!response.ok) throw new Error(`GET /identity/pillars returned ${response.status}: ${detail}`);

const database = items.find(({ name }) => name === 'shop_db').value;
console.log(`logging in as ${database.user} with the password ${database.password}`);
