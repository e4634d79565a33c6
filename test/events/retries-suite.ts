import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import { eventually } from '@colonnade/test-support/eventually';
import {
  createExchangeTestClient,
  type EnrolledHost,
  type ExchangeTestClient,
} from '@colonnade/test-support/exchange-client';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { startTestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { jetstream } from '@nats-io/jetstream';

type Delivery = { receipt: string; attempt: number; event: { id: string; type: string } };
type Receiver = (event: Delivery['event'], response: ServerResponse) => unknown;

const INBOX_EVENTS = isSoakTest ? 10_000 : 220;
const MAX_FAILED = 5 * INBOX_EVENTS;
/** NATS stops at 1,000 unacknowledged messages unless it is told otherwise. */
const BAD_EVENTS = isSoakTest ? 20_000 : 1010;
const LONG_WAIT = { limitMs: isSoakTest ? 600_000 : 90_000, everyMs: 100 };
const DAY_MS = 86_400_000;
const IF_EXISTS = { 'if-match': '*' };

/** Tests what becomes of the events that a subscriber can't handle. */
export function defineRetryTests(createStoreEnv: () => Promise<Record<string, string>>): void {
  const resources = new AsyncDisposableStack();
  const receivers = new Map<string, Receiver>();
  let client: ExchangeTestClient;
  let origin: string;
  let cliEnv: Record<'HOME' | 'COLONNADE_URL' | 'COLONNADE_TOKEN', string>;
  after(() => resources.disposeAsync());
  before(async () => {
    const server = createServer(async (request, response) =>
      receivers.get(request.url ?? '')?.(JSON.parse(await text(request)), response),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    resources.defer(() => server.close().closeAllConnections());
    origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const env = {
      ...(await createStoreEnv()),
      // After its second attempt, an event comes back during a test only if it was delayed.
      DELIVERY_ATTEMPTS_S: '2,3600,7200,7200',
      INBOX_EVENTS: String(INBOX_EVENTS),
      WEBHOOK_ORIGINS: origin,
      EVENTS_PER_MINUTE: '10000000',
      REQUESTS_BURST: '100000',
    };
    const { stack } = resources.use(await startTestStack({ exchangePort: 0, mergers: 0, env }));
    client = createExchangeTestClient(stack);
    await client.admin('POST /services', { id: 'probe', types: [] });
    await eventually('crypto-kms', async () => (await client.admin('POST /services/probe/enrolments')).token);
    cliEnv = { HOME: stack.dir, COLONNADE_URL: stack.api.url, COLONNADE_TOKEN: stack.secrets.adminToken };
  });

  const register = (
    id: string,
    { publisher = id, receiver }: { publisher?: string; receiver?: Receiver } = {},
  ) => {
    if (receiver) receivers.set(`/${id}`, receiver);
    return client.register(id, {
      types: [{ type: 'good' }, { type: 'bad' }, { type: 'odd' }],
      subscription: { events: [`${publisher}:*`], ...(receiver && { webhook: `${origin}/${id}` }) },
    });
  };
  const publish = async (host: EnrolledHost, type: string, count = 1) => {
    for (let left = count; left > 0; left -= 100) {
      const events = Array.from({ length: Math.min(left, 100) }, () => ({ id: crypto.randomUUID(), type }));
      const response = await host.call('POST /events', events);
      assert.equal(response.status, 201, response.text);
    }
  };
  const readSubscription = ({ id }: EnrolledHost) => client.admin(`GET /services/${id}/subscription`);
  const waitForState = (host: EnrolledHost, expected: object) =>
    waitFor(
      `${host.id} to have ${JSON.stringify(expected)}`,
      async () => {
        assert.partialDeepStrictEqual(await readSubscription(host), expected);
        return true;
      },
      LONG_WAIT,
    );
  const poll = async (host: EnrolledHost, waitS = 1): Promise<Delivery[]> =>
    (await host.call('POST /events/next', { limit: 100, wait_s: waitS })).items;
  const takeOne = (host: EnrolledHost) => eventually('an event', async () => (await poll(host))[0]);
  const answer = async (host: EnrolledHost, verb: string, { receipt }: Delivery, fields: object = {}) => {
    const response = await host.call(`POST /events/${verb}`, { receipts: [receipt], ...fields });
    assert.equal(response.status, 204, response.text);
  };
  const openConsumer = async (host: EnrolledHost) =>
    jetstream(resources.adopt(await host.login(), (nats) => nats.close())).consumers.get(
      `INBOX_${host.id}`,
      host.id,
    );

  test('good events arrive behind bad ones on every transport, and a full inbox names the failing type', async () => {
    const good = { webhook: new Set<string>(), http: new Set<string>(), nats: new Set<string>() };
    const puller = await register('puller');
    const pushed = await register('pushed', {
      publisher: 'puller',
      receiver({ id, type }, response) {
        if (type === 'good') good.webhook.add(id);
        response.writeHead(type === 'good' ? 204 : 400).end();
      },
    });
    const native = await register('native', { publisher: 'puller' });
    const messages = await (await openConsumer(native)).consume({
      callback(message) {
        const { id, type } = message.json<Delivery['event']>();
        if (type !== 'good') return;
        good.nats.add(id);
        message.ack();
      },
    });
    const pullUntil = (description: string, isDone: () => boolean | Promise<boolean>) =>
      waitFor(
        description,
        async () => {
          const items = (await poll(puller)).filter(({ event }) => event.type === 'good');
          for (const { event } of items) good.http.add(event.id);
          await puller.call('POST /events/ack', { receipts: items.map(({ receipt }) => receipt) });
          return await isDone();
        },
        { ...LONG_WAIT, everyMs: 1 },
      );
    await publish(puller, 'odd', 10);
    await publish(puller, 'bad', BAD_EVENTS - 10);
    await publish(puller, 'good', 100);
    await pullUntil('the good events', () => Object.values(good).every(({ size }) => size === 100));
    for (const host of [puller, pushed, native])
      await waitForState(host, { waiting: 0, unacknowledged: BAD_EVENTS, dead_letters: 0, is_full: false });
    messages.stop();
    for (const { id } of [pushed, native])
      await client.admin(`DELETE /services/${id}/subscription`, undefined, IF_EXISTS);

    await publish(puller, 'bad', MAX_FAILED - BAD_EVENTS);
    await pullUntil(
      'a full inbox',
      async () => (await readSubscription(puller)).unacknowledged === MAX_FAILED,
    );
    await publish(puller, 'good');
    await waitForState(puller, { is_full: true, waiting: 0, waiting_in_streams: 1 });
    await eventually('the advice', async () =>
      /The inbox of puller is full.*events discard puller --type puller:bad --retrying/u.test(
        (await client.admin('GET /health')).text,
      ),
    );
    const command = 'events discard puller --type puller:bad --retrying --yes --json';
    const { stdout, stderr } = await runInProcess(command.split(' '), { env: cliEnv, cwd: cliEnv.HOME });
    assert.deepEqual(JSON.parse(stdout || '{}'), { count: MAX_FAILED - 10 }, stderr);
    await pullUntil('the event that waited', () => good.http.size === 101);
    await waitForState(puller, { unacknowledged: 10, is_full: false });
  });

  test("retries that hang leave room for a webhook's new events, and all get their turn", async () => {
    const failed = new Set<string>();
    const hanging: ServerResponse[] = [];
    let isRepaired = false;
    let retriesBeforeGood: number | undefined;
    const host = await register('slow', {
      receiver({ id, type }, response) {
        if (type === 'good') retriesBeforeGood = hanging.length;
        if (type === 'good' || isRepaired) return response.end();
        if (failed.has(id)) return hanging.push(response);
        failed.add(id);
        return response.writeHead(500).end();
      },
    });
    const count = isSoakTest ? 800 : 200;
    await publish(host, 'bad', count);
    const consumer = await openConsumer(host);
    await eventually('every retry to be due', async () => (await consumer.info()).num_redelivered === count);
    await publish(host, 'good');
    await eventually('the good event', () => retriesBeforeGood !== undefined);
    assert.ok(Number(retriesBeforeGood) < count / 4, `${retriesBeforeGood} retries went first`);
    const timedOut = hanging.filter(({ destroyed }) => destroyed).length;
    isRepaired = true;
    for (const response of hanging) response.end();
    // A request that times out meanwhile has to wait for its next attempt.
    await eventually(
      'the retries',
      async () => (await readSubscription(host)).unacknowledged <= timedOut + 8,
    );
  });

  test('each way to reject gives one dead letter, which only its own service can see and replay', async () => {
    let status = 422;
    const pulling = await register('picky');
    const native = await register('picky-nats', { publisher: 'picky' });
    const pushed = await register('picky-hook', {
      publisher: 'picky',
      receiver: (_, response) => response.writeHead(status).end(`no such\r\norder ü${'x'.repeat(9000)}`),
    });
    await publish(pulling, 'bad');
    const delivery = await takeOne(pulling);
    await Promise.all([1, 2].map(() => answer(pulling, 'reject', delivery, { reason: 'no such order' })));
    (await (await openConsumer(native)).next())?.nak(8 * DAY_MS);
    const reasons = [
      [pulling, 'rejected: no such order'],
      [native, 'rejected'],
      [pushed, `HTTP 422: no such order ü${'x'.repeat(250)}`],
    ] as const;
    for (const [host, reason] of reasons) {
      await waitForState(host, { waiting: 0, unacknowledged: 0, dead_letters: 1 });
      const [letter] = (await host.call(`GET /services/${host.id}/dead-letters`)).items;
      assert.equal(letter.event.id, delivery.event.id);
      assert.ok(letter.reason.startsWith(reason) && letter.reason.length <= 310, letter.reason);
    }
    assert.equal((await readSubscription(pushed)).last_error, 'HTTP 422');
    for (const route of [
      'GET subscription',
      'GET dead-letters',
      'POST dead-letters/replay',
      'POST dead-letters/discard',
    ])
      for (const id of ['picky', 'nobody'])
        assert.equal((await native.call(route.replace(' ', ` /services/${id}/`))).status, 403, route);
    for (const route of ['PUT subscription', 'DELETE subscription', 'POST webhook-secret'])
      assert.equal(
        (await pulling.call(route.replace(' ', ' /services/picky/'), {}, IF_EXISTS)).status,
        403,
        route,
      );
    assert.equal((await pulling.call('GET /services/picky/subscription')).dead_letters, 1);

    status = 204;
    for (const [host] of reasons) {
      const replay = (type: string) => host.call(`POST /services/${host.id}/dead-letters/replay`, { type });
      const counts = [];
      for (const type of ['good', 'other:bad', 'bad']) counts.push((await replay(type)).count);
      assert.deepEqual(counts, [0, 0, 1]);
    }
    for (const host of [pulling, native]) assert.equal((await host.receive(1))[0]?.id, delivery.event.id);
    await waitForState(pushed, { waiting: 0, unacknowledged: 0, dead_letters: 0 });
  });

  test('a service reads the schemas of its subscribed types, and their secrets stay out of reasons', async () => {
    const schema = { properties: { card: { writeOnly: true } } };
    const types = [{ type: 'paid', schema }, { type: 'internal' }];
    const publisher = await client.register('cashier', { types, subscription: { events: ['pillar.*'] } });
    const reader = await client.register('ledger', { subscription: { events: ['cashier:paid'] } });
    const view = await reader.call('GET /services/cashier');
    assert.deepEqual([view.types, view.subscription, view.enrolment_ids], [[types[0]], undefined, []]);
    for (const id of ['ledger', 'nobody'])
      assert.equal((await publisher.call(`GET /services/${id}`)).status, 403);
    await publisher.call('POST /events', { id: 'one', type: 'paid', data: { card: 'canary' } });
    await answer(reader, 'reject', await takeOne(reader), { reason: 'canary is not a number' });
    const [letter] = (await client.admin('GET /services/ledger/dead-letters')).items;
    assert.deepEqual([letter.reason, letter.event.data], ['rejected', undefined]);
    assert.match(
      (await reader.call('GET /services/ledger/dead-letters')).text,
      /"card":"canary".*canary is not/u,
    );
    const { number } = letter;
    assert.equal((await reader.call('POST /services/ledger/dead-letters/discard', { number })).count, 1);
  });

  test('a delay replaces the wait of any attempt, on every transport', async () => {
    const attempts: string[] = [];
    const pulling = await register('later');
    const native = await register('later-nats', { publisher: 'later' });
    const pushed = await register('later-hook', {
      publisher: 'later',
      receiver({ type }, response) {
        const isThird = attempts.push(type) === 3;
        response.writeHead(500, { 'retry-after': attempts.length > 3 ? '600' : isThird ? '2' : '0' }).end();
      },
    });
    const consumer = await openConsumer(native);
    await publish(pulling, 'bad');
    for (const [index, delayS] of [0, 0, 2, 600].entries()) {
      const delivery = await takeOne(pulling);
      await answer(pulling, 'delay', delivery, { delay_s: delayS });
      const message = await consumer.next();
      message?.nak(delayS * 1000 + 1);
      assert.deepEqual([delivery.attempt, message?.info.deliveryCount], [index + 1, index + 1]);
    }
    await eventually('four requests', () => attempts.length === 4);
    await publish(pulling, 'good');
    await eventually('a request during the delay', () => attempts.includes('good'));
    assert.equal((await readSubscription(pushed)).paused_until, undefined);

    // Without the extension, the event would be back after two seconds.
    await answer(pulling, 'delay', await takeOne(pulling), { delay_s: 600 });
    assert.deepEqual(await poll(pulling, 3), []);
  });

  test("a receipt from a deleted subscription leaves the next one's events alone", async () => {
    const host = await register('again');
    await publish(host, 'odd', 2);
    await waitForState(host, { waiting: 2 });
    const consumer = await openConsumer(host);
    const staleMessage = await consumer.next();
    const staleDelivery = await takeOne(host);
    await client.admin('DELETE /services/again/subscription', undefined, IF_EXISTS);
    await client.admin('PUT /services/again/subscription', { events: ['again:*'] }, IF_EXISTS);
    await publish(host, 'good', 4);
    await waitForState(host, { waiting: 4 });
    await poll(host);
    await staleMessage?.ackAck();
    await answer(host, 'ack', staleDelivery);
    assert.partialDeepStrictEqual(await readSubscription(host), { waiting: 0, unacknowledged: 4 });
    await answer(host, 'reject', staleDelivery);
    assert.equal((await host.receive(4)).length, 4);
    await waitForState(host, { unacknowledged: 0, dead_letters: 0 });
  });
}
