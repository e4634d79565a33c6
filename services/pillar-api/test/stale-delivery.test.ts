import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, test } from 'node:test';
import { connectExchange, renderExchangeAccounts } from '@colonnade/bus';
import { startTestNats } from '@colonnade/test-support/servers';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { JobRoundContext } from '../../../packages/service-kit/src/jobs/index.ts';
import { serveSubscriber } from '../src/subscriptions/deliver.ts';
import { SOURCE_STREAMS, type Subscriber } from '../src/subscriptions/subscriber.ts';

const key = crypto.randomUUID();
const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const { url: servers } = resources.use(await startTestNats({ configText: renderExchangeAccounts(key) }));
const logger = { info() {}, warn() {}, error() {} };
const noClients = { authenticate: async () => undefined, onPublication: undefined, fitness: undefined };
const exchange = resources.use(
  await connectExchange({ servers, key, replicas: 1, attemptsS: [600], logger, ...noClients }),
);
const server = resources.use(http.createServer((_, response) => response.end()));
await once(server.listen(0, '127.0.0.1'), 'listening');
const webhook = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

/** Serves a webhook under the subscription `id`, while the store has the subscription `current`. */
function serve(service: string, id: string, round: JobRoundContext) {
  const start = Object.fromEntries(SOURCE_STREAMS.map((source) => [source, { seq: 0, atMs: 0 }]));
  const subscriber = { service, id, wants: { events: ['shop:*'], webhook }, start } as Subscriber;
  const deps = {
    exchange,
    key,
    webhookOrigins: [webhook],
    store: { getService: async () => ({ id: service, subscription: '{"id":"current"}' }) },
    scan: { getScanned() {}, listen: () => new DisposableStack() },
    telemetry: { initSubscriber() {}, failed: assert.ifError },
  };
  return serveSubscriber(deps as unknown as Parameters<typeof serveSubscriber>[0], subscriber, round);
}

test("the job of a deleted subscription leaves its successor's inbox alone", async () => {
  const inbox = exchange.getInbox('renewed');
  await inbox.prepare('current');
  const before = await inbox.readUsage();
  await serve('renewed', 'deleted', { signal: AbortSignal.timeout(1000), checkLease() {} });
  assert.deepEqual(await inbox.readUsage(), before);
});

test("a process that has lost its lease does not overwrite the webhook's state as it stops", async (t) => {
  const inbox = exchange.getInbox('thawed');
  await inbox.prepare('current');
  const leaseLost = new AbortController();
  t.after(() => leaseLost.abort());
  const { signal } = leaseLost;
  let lateWrites = 0;
  t.mock.method(exchange, 'getInbox', () => ({
    ...inbox,
    writeWebhookState(text: string) {
      if (signal.aborted) lateWrites += 1;
      return inbox.writeWebhookState(text);
    },
  }));
  const serving = serve('thawed', 'current', { signal, checkLease: () => signal.throwIfAborted() });
  // Only the first success is stored at once.
  for (const id of ['first', 'second']) {
    await inbox.put([{ id, payload: JSON.stringify({ id }) }]);
    await waitFor('the acknowledgment', async () => (await inbox.readUsage()).events === 0);
    await waitFor('the state', () => inbox.readWebhookState());
  }
  leaseLost.abort();
  await Promise.allSettled([serving]);
  assert.equal(lateWrites, 0);
});
