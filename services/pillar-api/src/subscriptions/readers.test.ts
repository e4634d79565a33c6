import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConnectedExchange, StreamBounds } from '@colonnade/bus';
import type { EstateStore } from '@colonnade/estate-store';
import { readInboxReaders } from './readers.ts';

const buildPosition = (seq: number) => ({ EVENTS: { seq: 0, atMs: 0 }, EVENTS_EXTERNAL: { seq, atMs: 0 } });

function createStore(pattern = 'shop:order.*'): EstateStore {
  const subscription = JSON.stringify({ id: 'now', wants: { events: [pattern] }, start: buildPosition(5) });
  return {
    listServices: async () => ({ rows: [{ id: 'billing', subscription }] }),
  } as unknown as EstateStore;
}

const backlogRange = { untilSeq: 90, patterns: ['mill:*'], owed: 1, sinceMs: 0 };
const storedProgress = {
  incarnation: 'one',
  position: buildPosition(20),
  backlog: { EVENTS_EXTERNAL: [backlogRange] },
};

/** Returns the position up to which the events of shop, mill and bank have been handled. */
async function readHandledSeqs(
  readUsage: (() => Promise<object>) | undefined,
  createdMs = 0,
  store = createStore(),
) {
  const exchange = readUsage && {
    getInbox: () => ({ readUsage, readPosition: async () => JSON.stringify(storedProgress) }),
  };
  const [reader] = await readInboxReaders(
    store,
    exchange as unknown as ConnectedExchange,
    { createdMs } as StreamBounds,
  );
  return ['shop', 'mill', 'bank'].map((service) => reader?.handledUntil(service));
}

test('a full inbox holds back only the events of services that it subscribes to or has counted', async () => {
  assert.deepEqual(
    await readHandledSeqs(async () => ({ subscription: 'now', incarnation: 'one' })),
    [20, 20, 90],
  );
});

test('a full inbox that subscribes to every service holds back the events of all of them', async () => {
  const readUsage = async () => ({ subscription: 'now', incarnation: 'one' });
  assert.deepEqual(await readHandledSeqs(readUsage, 0, createStore('*:order.*')), [20, 20, 20]);
});

test('a missing, new, outdated or unreachable inbox holds back all events since its subscription began', async () => {
  for (const readUsage of [
    undefined,
    () => Promise.reject(new Error('stream not found')),
    async () => ({ subscription: 'now', incarnation: 'two' }),
    async () => ({ subscription: 'earlier', incarnation: 'one' }),
  ])
    assert.deepEqual(await readHandledSeqs(readUsage), [5, 5, 5]);
});

test('without an exchange, no subscriber is blamed', async () => {
  const [reader] = await readInboxReaders(createStore(), undefined, { createdMs: 0 } as StreamBounds);
  assert.match(reader?.why ?? '', /^the exchange /u);
});

test('a reader names its subscriber, so that it can be withheld from other teams', async () => {
  const [reader] = await readInboxReaders(createStore(), undefined, { createdMs: 0 } as StreamBounds);
  assert.equal(reader?.subscriber, 'billing');
});

test('a position in an earlier stream frees no events in the current one', async () => {
  assert.deepEqual(
    await readHandledSeqs(async () => ({ subscription: 'now', incarnation: 'one' }), 60_000),
    [0, 0, 0],
  );
});
