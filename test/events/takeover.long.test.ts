import assert from 'node:assert/strict';
import { glob, rm } from 'node:fs/promises';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ServiceProcess, Stack } from '@colonnade/embedded';
import { eventually } from '@colonnade/test-support/eventually';
import { createExchangeTestClient } from '@colonnade/test-support/exchange-client';
import { openProxyLink } from '@colonnade/test-support/proxy-link';
import { soakTest } from '@colonnade/test-support/soak-test';
import { startTestStack } from '@colonnade/test-support/stack';
import { readStream } from '../../packages/bus/src/read-stream.ts';
import { DELIVERY_GROUPS, getDeliveryGroup } from '../../services/pillar-api/src/subscriptions/groups.ts';
import { connectToInboxes, startDeliverer, sumSeries } from './deliverers.ts';

const env = { RELAY_LEASE_MS: '4000', DELIVERY_ATTEMPTS_S: '1', REQUESTS_BURST: '100000' };
const NAMES = Array.from({ length: 100 }, (_, index) => `reader-${index}`);
/** One subscriber in each group. */
const READERS = DELIVERY_GROUPS.map(
  (group) => NAMES.find((name) => getDeliveryGroup(name) === group) ?? assert.fail(),
);
const GAP = 'colonnade.subscription.gap.v1';

type Fixture = Awaited<ReturnType<typeof startFixture>>;

/** Starts a stack whose own pillar-api delivers nothing, with a stream so small that it must be trimmed all the time. */
async function startFixture(resources: AsyncDisposableStack) {
  const { stack } = resources.use(
    await startTestStack({ exchangePort: 0, mergers: 0, env: { ...env, API_ROLE: 'api' } }),
  );
  const exchangeClient = createExchangeTestClient(stack);
  const nats = resources.use(await connectToInboxes(stack));
  await exchangeClient.withStreams('provisioner', (streams) =>
    streams.update('EVENTS_EXTERNAL', { max_bytes: 64 * 1024 }),
  );
  const shop = await exchangeClient.register('shop', { types: [{ type: 'note' }, { type: 'other' }] });
  const subscribe = (id: string, pattern: string) =>
    exchangeClient.admin('POST /services', { id, types: [], subscription: { events: [pattern] } });
  for (const id of READERS) await subscribe(id, 'shop:note');
  for (const id of ['fickle', 'bystander']) await subscribe(id, 'shop:other');
  const sent: string[] = [];
  const publish = async () => {
    const event = { id: `n${sent.length}`, type: 'note', data: 'x'.repeat(400) };
    await eventually(
      `room for ${event.id}`,
      async () => (await shop.call('POST /events', event)).status < 300,
    );
    sent.push(event.id);
  };
  /** Lists the first copy of each event in an inbox, and any gaps. */
  const readInbox = async (id: string): Promise<string[]> => {
    const range = { limit: 500, subject: `colonnade.inbox.v1.${id}.event` };
    const eventIds = new Set<string>();
    for (let afterSeq: number | undefined = 0; afterSeq !== undefined;) {
      const page = await readStream(nats, `INBOX_${id}`, { ...range, from: { afterSeq } });
      for (const event of page.map(({ payload }) => JSON.parse(Buffer.from(payload).toString())))
        eventIds.add(event.type === GAP ? GAP : event.id);
      afterSeq = page.at(-1)?.seq;
    }
    return [...eventIds];
  };
  const waitForEvent = (id: string, event: string) =>
    eventually(`${event} in the inbox of ${id}`, async () => (await readInbox(id)).includes(event));
  return {
    ...exchangeClient,
    stack,
    sent,
    publish,
    readInbox,
    waitForEvent,
    start: async (overrides: Record<string, string> = {}) =>
      resources.use(await startDeliverer(stack, { ...env, ...overrides })),
    /** Waits until every reader has an event that has yet to be published. */
    async waitUntilFlowing() {
      const next = `n${sent.length + 1}`;
      for (const id of READERS) await waitForEvent(id, next);
    },
  };
}

/** Publishes throughout `work`, and then checks that every event has entered every inbox in order. */
async function runUnderLoad({ publish, sent, waitForEvent, readInbox }: Fixture, work: () => Promise<void>) {
  let isDone = false;
  const keepPublishing = async () => {
    while (!isDone || sent.length < 100) await publish().then(() => sleep(150));
  };
  const working = work().finally(() => {
    isDone = true;
  });
  await Promise.all([working, keepPublishing()]);
  for (const id of READERS) {
    await waitForEvent(id, sent.at(-1) ?? '');
    assert.deepEqual(await readInbox(id), sent);
  }
  assert.deepEqual(await readInbox('bystander'), []);
}

async function waitUntilBalanced(...processes: ServiceProcess[]) {
  for (const deliverer of processes)
    await eventually(
      'an even share of the groups',
      async () =>
        (await sumSeries(deliverer, 'delivery_groups')) === DELIVERY_GROUPS.length / processes.length,
    );
}

/** Suspends a process at a moment when it does not hold SQLite's write lock, which would stop the others too. */
async function freeze({ storePath }: Stack, victim: ServiceProcess): Promise<AsyncDisposable> {
  using store = new DatabaseSync(storePath, { timeout: 200 });
  const thaw = () => victim.kill('SIGCONT');
  await eventually('a moment between writes', async () => {
    await thaw().then(() => sleep(50));
    await victim.kill('SIGSTOP');
    store.exec('BEGIN IMMEDIATE; ROLLBACK');
    return true;
  });
  return { [Symbol.asyncDispose]: thaw };
}

/** Changes a pattern, and freezes and then kills `victim`. */
async function injectFaults(fixture: Fixture, survivor: ServiceProcess, victim: ServiceProcess) {
  const { admin, sent, waitUntilFlowing } = fixture;
  await waitUntilBalanced(survivor, victim);
  await waitUntilFlowing();
  for (const deliverer of [survivor, victim])
    await eventually(
      'deliveries by both',
      async () => (await sumSeries(deliverer, 'events_delivered_total')) > 0,
    );
  await admin('PUT /services/fickle/subscription', { events: ['shop:*'] }, { 'if-match': '*' });
  const firstExpected = sent.length + 1;
  {
    await using _frozen = await freeze(fixture.stack, victim);
    await waitUntilFlowing();
  }
  await waitUntilBalanced(survivor, victim);
  await waitUntilFlowing();
  await victim.kill('SIGKILL');
  await waitUntilFlowing();
  const expectedIds = sent.slice(firstExpected);
  await fixture.waitForEvent('fickle', expectedIds.at(-1) ?? '');
  assert.deepEqual(
    (await fixture.readInbox('fickle')).filter((id) => expectedIds.includes(id)),
    expectedIds,
  );
}

test('two processes share the subscribers, and freezing or killing one loses nothing and keeps the order', async (t) => {
  await using resources = new AsyncDisposableStack();
  const fixture = await startFixture(resources);
  const [survivor, victim] = await Promise.all([fixture.start(), fixture.start()]);
  await runUnderLoad(fixture, () => injectFaults(fixture, survivor, victim));

  await t.test('an event that is never acknowledged becomes a dead letter', async () => {
    const host = await fixture.register('careless', { subscription: { events: ['shop:note'] } });
    await fixture.publish();
    await eventually('the dead letter', async () => {
      await host.call('POST /events/next', { wait_s: 1 });
      return (await sumSeries(survivor, 'events_dead_total{subscriber="careless"')) > 0;
    });
    assert.equal((await fixture.admin('GET /services/careless/subscription')).dead_letters, 1);
  });

  await t.test('purging an event before the scan has read it gives a gap', async () => {
    {
      await using _frozen = await freeze(fixture.stack, survivor);
      await fixture.publish();
      await fixture.withStreams('pillar-api', (streams) => streams.purge('EVENTS_EXTERNAL'));
    }
    for (const id of READERS) await fixture.waitForEvent(id, GAP);
  });

  await t.test('a recreated stream gives a gap, and is then read from its start', async () => {
    await fixture.register('newcomer', { subscription: { events: ['shop:note'] } });
    await fixture.publish();
    await fixture.waitForEvent('newcomer', fixture.sent.at(-1) ?? '');
    const { stack, withStreams } = fixture;
    const { config } = await withStreams('provisioner', (streams) => streams.info('EVENTS_EXTERNAL'));
    await stack.nats.kill('SIGKILL');
    for await (const folder of glob(`nats/**/streams/${config.name}`, { cwd: stack.dir }))
      await rm(path.join(stack.dir, folder), { recursive: true });
    await stack.nats.restart();
    await withStreams('provisioner', (streams) => streams.add(config));
    await fixture.publish();
    const [before, after = ''] = fixture.sent.slice(-2);
    await fixture.waitForEvent('newcomer', after);
    assert.deepEqual(await fixture.readInbox('newcomer'), [before, GAP, after]);
  });
});

soakTest('the only process of its role gives up its groups while it has no bus', async () => {
  await using resources = new AsyncDisposableStack();
  const fixture = await startFixture(resources);
  const link = resources.use(await openProxyLink(Number(new URL(fixture.stack.nats.url).port)));
  const survivor = await fixture.start();
  const victim = await fixture.start({
    API_ROLE: 'events',
    NATS_URL: `nats://127.0.0.1:${link.port}`,
  });
  await runUnderLoad(fixture, async () => {
    await waitUntilBalanced(survivor, victim);
    link.cut();
    await waitUntilBalanced(survivor);
    await fixture.waitUntilFlowing();
    link.heal();
    await waitUntilBalanced(survivor, victim);
  });
});
