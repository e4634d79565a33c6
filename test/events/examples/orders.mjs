// With EXCHANGE, SERVICE and KEY set: "orders.mjs ID…" publishes orders, and "orders.mjs" receives them.
import { setTimeout as sleep } from 'node:timers/promises';
import { jetstream } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';

const { EXCHANGE: servers, SERVICE: user, KEY: pass } = process.env;
const reconnectOptions = { maxReconnectAttempts: -1, ignoreAuthErrorAbort: true, waitOnFirstConnect: true };
const nats = await connect({ servers, user, pass, inboxPrefix: `_INBOX.${user}`, ...reconnectOptions });
const stream = jetstream(nats);
/** @type {<T>(work: () => Promise<T>) => Promise<T>} */
const retry = (work) =>
  work().catch((error) => sleep(1000, console.error(error.message)).then(() => retry(work)));

const ids = process.argv.slice(2);
for (const id of ids) {
  const event = JSON.stringify({ id, type: 'order.placed', data: { total: 42 } });
  await retry(() => stream.publish(`colonnade.publish.v1.${user}`, event));
}
if (ids.length === 0) {
  const inbox = await retry(() => stream.consumers.get(`INBOX_${user}`, user));
  for await (const message of await inbox.consume({ expires: 5000 })) {
    console.log(message.json().id);
    message.ack();
  }
}
await nats.close();
