import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { connectExchange, renderExchangeAccounts } from '@colonnade/bus';
import { LIMITS } from '@colonnade/contracts';
import { startTestNats } from '@colonnade/test-support/servers';
import { waitFor } from '@colonnade/test-support/wait-for';
import { openWebhookPush, type WebhookPushDeps } from './push.ts';
import type { Subscriber } from './subscriber.ts';
import { readWebhookState, writeWebhookState } from './webhook-state.ts';

const key = crypto.randomUUID();
const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const nats = resources.use(await startTestNats({ configText: renderExchangeAccounts(key) }));
const exchange = resources.use(
  await connectExchange({
    servers: nats.url,
    key,
    replicas: 1,
    attemptsS: [600, 600, 600],
    logger: { info() {}, warn() {}, error() {} },
    authenticate: async () => undefined,
    onPublication() {},
    fitness: undefined,
  }),
);

async function openWebhook(service: string, respond: (id: string, response: ServerResponse) => void) {
  const posted: string[] = [];
  const receiver = createServer(async (request, response) => {
    const { id } = (await json(request)) as { id: string };
    posted.push(id);
    respond(id, response);
  });
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  resources.defer(() => receiver.close().closeAllConnections());
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  const deps = {
    key,
    webhookOrigins: [url],
    telemetry: { webhookFailed() {} },
  } as unknown as WebhookPushDeps;
  const subscriber = { service, id: 'first', wants: { webhook: url } } as Subscriber;
  const inbox = exchange.getInbox(service);
  await inbox.prepare('first');
  const put = (...ids: string[]) =>
    inbox.put(ids.map((id) => ({ id, payload: JSON.stringify({ id, source: service }) })));
  const runJobUntil = async (isDone: () => boolean | Promise<boolean>): Promise<void> => {
    const push = await openWebhookPush(deps, subscriber, url, inbox);
    const stop = new AbortController();
    const running = (async () => {
      while (!stop.signal.aborted) await push.post(stop.signal);
    })();
    await waitFor('the job', isDone).finally(() => stop.abort());
    await running;
  };
  return { url, inbox, posted, put, runJobUntil };
}

test("retries that hang take only their share of a webhook's requests", async () => {
  const { inbox, posted, put, runJobUntil } = await openWebhook('slow', (id, response) => {
    if (id === 'good') response.end();
  });
  await put(...Array.from({ length: 40 }, (_, index) => `bad-${index}`));
  await inbox.delay(
    (await inbox.take(40, 0)).map(({ receipt }) => receipt),
    0,
  );
  await put('good');
  await runJobUntil(() => posted.includes('good') && posted.length > LIMITS.webhookRetries);
  assert.ok(posted.indexOf('good') <= LIMITS.webhookRetries, posted.join());
});

test("after a restart, catching up still waits for an event's Retry-After", async () => {
  const { url, inbox, posted, put, runJobUntil } = await openWebhook('later', (_, response) => {
    response.writeHead(posted.length === 1 ? 500 : 204, { 'retry-after': '600' }).end();
  });
  const countEvents = async () => (await inbox.readUsage()).events;
  await put('delayed');
  await runJobUntil(async () => (await readWebhookState(inbox, url)).error !== undefined);
  const quiet = { ...(await readWebhookState(inbox, url)), error: { why: 'HTTP 500', atMs: 1 } };
  await writeWebhookState(inbox, quiet);
  await put('good');
  await runJobUntil(async () => posted.includes('good') && (await countEvents()) <= 1);
  assert.deepEqual(posted, ['delayed', 'good']);

  await writeWebhookState(inbox, { ...quiet, delayedUntilMs: 1 });
  await runJobUntil(async () => (await countEvents()) === 0);
});
