// Prints the next event of a service's subscription, and acknowledges it. Set COLONNADE_URL first.
// Usage: node receive-event.mjs KEY_FILE
import { readFileSync } from 'node:fs';
import { post } from './post.mjs';

const [keyFile] = process.argv.slice(2);
const { token } = await post('/identity/token', readFileSync(keyFile, 'utf8').trim());

const { items } = await post('/events/next', token, { limit: 1, wait_s: 30 });
if (items.length === 0) throw new Error('no event arrived within 30 seconds');
const [{ event, receipt }] = items;
console.log(`received ${event.id}: ${event.type} ${JSON.stringify(event.data)} from ${event.source}`);

// Acknowledge only after the work is done, so that an event isn't lost if the work fails.
if (typeof event.data?.total === 'number') {
  await post('/events/ack', token, { receipts: [receipt] });
} else {
  console.error('not acknowledged, because the order has no total');
  process.exitCode = 1;
}
