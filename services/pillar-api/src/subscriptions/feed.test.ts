import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Inbox, StoredMessage } from '@colonnade/bus';
import { SERVICE_EVENTS_STREAM as SOURCE, serviceEventSubject } from '@colonnade/contracts';
import { type InboxFeedDeps, openInboxFeed } from './feed.ts';
import { createStreamScanner } from './scan.ts';
import type { PageBus } from './stream-pages.ts';
import { SOURCE_STREAMS, type Subscriber } from './subscriber.ts';

/** Opens a feed for `shop:wanted` on an empty stream. The test runs the rounds of the scan and the feed itself. */
async function openShopFeed(checkLease: () => void = () => {}, events = 0) {
  const stream: StoredMessage[] = [];
  const received: string[] = [];
  let lastSeq = 0;
  const size = { messages: 0, createdMs: 1, maxAgeMs: 0, bytes: 0, maxBytes: 0 };
  const bus: PageBus = {
    readStreamBounds: async (name) => ({
      ...size,
      firstSeq: stream[0]?.seq ?? lastSeq + 1,
      lastSeq: name === SOURCE ? lastSeq : 0,
    }),
    readStream: async (_, { from }) => stream.filter(({ seq }) => 'afterSeq' in from && seq > from.afterSeq),
  };
  const inbox: Pick<Inbox, 'openPosition' | 'put' | 'readUsage'> = {
    readUsage: async () => ({ ...usage }),
    openPosition: async () => ({ text: undefined, async write() {} }),
    put: async (events) =>
      void received.push(...events.map(({ payload }) => JSON.parse(String(payload)).type)),
  };
  const scan = createStreamScanner(bus, async () => {});
  const deps = { bus, inboxEvents: 10, telemetry: { gap() {}, delivered() {} } } as unknown as InboxFeedDeps;
  const start = Object.fromEntries(SOURCE_STREAMS.map((source) => [source, { seq: 0, atMs: 1 }]));
  const subscriber = {
    service: 'billing',
    id: 'one',
    wants: { events: ['shop:wanted'] },
    start,
  } as Subscriber;
  const usage = {
    events,
    untried: events,
    unacknowledged: 0,
    dead: 0,
    bytes: 0,
    subscription: 'one',
    incarnation: 'first',
  };
  const round = { signal: new AbortController().signal, checkLease };
  const feed = await openInboxFeed({ ...deps, scan }, subscriber, { inbox: inbox as Inbox, usage }, round);
  scan.listen(feed.onScanned);
  await scan.read();
  const publish = (type: string): void => {
    const payload = Buffer.from(JSON.stringify({ specversion: '1.0', id: type, source: 'shop', type }));
    stream.push({ seq: ++lastSeq, subject: serviceEventSubject('shop', type), storedAtMs: 1, payload });
  };
  return { stream, received, scan, feed, publish, usage };
}

test('a feed that is behind does not skip its events along with a later page', async () => {
  const { received, scan, feed, publish } = await openShopFeed();
  for (const type of ['wanted', 'other']) {
    publish(type);
    await scan.read();
  }
  await feed.fill();
  assert.deepEqual(received, ['wanted']);
});

test('a hole among events that do not match gives a gap', async () => {
  const { stream, received, scan, feed, publish } = await openShopFeed();
  for (const type of ['other', 'wanted', 'other']) publish(type);
  stream.splice(1, 1);
  await scan.read();
  assert.equal(await feed.fill(), 'more', 'a remembered page ends at the hole');
  await feed.fill();
  assert.deepEqual(received, ['colonnade.subscription.gap.v1']);
});

test('a feed that has lost its lease adds nothing to the inbox', async () => {
  const { received, scan, feed, publish } = await openShopFeed(() => assert.fail('taken over'));
  publish('wanted');
  await scan.read();
  await assert.rejects(feed.fill(), /taken over/u);
  assert.deepEqual(received, []);
});

test('a full inbox is checked less and less often, but its feed still counts new events and notices room', async () => {
  const { received, scan, feed, publish, usage } = await openShopFeed(undefined, 10);
  let isWoken = false;
  scan.listen((source, summary) => {
    isWoken = feed.onScanned(source, summary);
  });
  const runRound = async (): Promise<number> => {
    const next = await feed.fill();
    const pauseMs = typeof next === 'object' ? next.pauseMs : 0;
    if (received.length === 0) await sleep(pauseMs);
    return pauseMs;
  };
  publish('wanted');
  await scan.read();
  for (let rounds = 1; (await runRound()) < 150; rounds++) assert.ok(rounds < 20, 'the pause does not grow');
  publish('wanted');
  await scan.read();
  assert.ok(isWoken);
  Object.assign(usage, { events: 0, untried: 0 });
  while (received.length < 2) await runRound();
});
