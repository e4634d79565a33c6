import assert from 'node:assert/strict';
import { afterEach, describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import type { ColonnadeError } from '@colonnade/contracts';
import { type EstateStore, openMongoReader, openMongoStore } from '@colonnade/estate-store';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { generateDatabaseName, skipWithoutMongod } from '@colonnade/test-support/mongo';
import { type ReplicaSet, startReplicaSet } from '@colonnade/test-support/replica-set';
import { soakTest } from '@colonnade/test-support/soak-test';
import { waitFor } from '@colonnade/test-support/wait-for';

const ELECTION_TIMEOUT_MS = 2000;
const WRITE_TIMEOUT_MS = 5000;
const WAIT = { limitMs: 60_000 };

function createPillar(store: EstateStore, pid: string) {
  const target = { tgtType: 'root', tgtId: 'root', pillarenv: 'base' } as const;
  const record = { ...target, pid, name: pid, value: 'x', isSecret: false };
  const event = { type: 't', subject: 's', data: pid };
  return store.write({ mutations: [{ kind: 'pillar.create', record }], events: [event], by: 'ada', atMs: 1 });
}

const captureErrorCode = (promise: Promise<unknown>) =>
  promise.then(
    () => 'ok',
    ({ code, message }: ColonnadeError) => (code === 'unavailable' ? code : `${code}: ${message}`),
  );

/** Keeps writing pillars until it is told to stop. */
function startWriting(store: EstateStore, name: string) {
  const acked = new Set<string>();
  const codes = new Set<string>();
  let stopped = false;
  const run = async () => {
    for (let i = 0; !stopped; i++) {
      const code = await captureErrorCode(createPillar(store, `${name}-${i}`));
      codes.add(code);
      if (code === 'ok') acked.add(`${name}-${i}`);
      // Back off after a failure, as a real caller would.
      else await delay(20);
    }
  };
  const done = run();
  const stop = async () => {
    stopped = true;
    await done;
  };
  return { acked, codes, stop };
}

describe('a replica set', { skip: await skipWithoutMongod() }, () => {
  let replicaSet: ReplicaSet;
  let options: { url: string; database: string; writeTimeoutMs: number };
  /** A busy machine can trigger an election at any moment, so retry anything that must succeed. */
  const start = async (electionTimeoutMs = ELECTION_TIMEOUT_MS) => {
    replicaSet = await startReplicaSet({ electionTimeoutMs });
    options = { url: replicaSet.url, database: generateDatabaseName(), writeTimeoutMs: WRITE_TIMEOUT_MS };
    return await waitFor('the store', () => openMongoStore(options), WAIT);
  };
  afterEach(() => replicaSet[Symbol.asyncDispose]());

  test('keeps writing after an election, loses no acknowledged write, and fails only with `unavailable`', async () => {
    await using store = await start();
    await using reader = await openMongoReader(options);
    const lanes = ['a', 'b', 'c'].map((name) => startWriting(store, name));
    const getAckedPids = () => new Set(lanes.flatMap((lane) => [...lane.acked]));
    const waitForMoreWrites = (baseline: number) =>
      waitFor('more writes', () => getAckedPids().size > baseline + 10, WAIT);
    for (let round = 0; round < (isSoakTest ? 3 : 1); round++) {
      await waitForMoreWrites(getAckedPids().size);
      const primary = await replicaSet.waitForPrimary();
      await primary.kill('SIGKILL');
      await waitForMoreWrites(getAckedPids().size);
      await primary.restart();
    }
    for (const lane of lanes) await lane.stop();
    const codes = new Set(lanes.flatMap((lane) => [...lane.codes]));
    assert.deepEqual([...codes.difference(new Set(['ok', 'unavailable']))], []);
    const query = { since: undefined, scopes: ['base'], collections: false, masters: [], minions: [] };
    const { clock, scopes } = await waitFor('a snapshot', () => reader.snapshot(query), WAIT);
    const storedPids = new Set(scopes.get('base')?.map(({ pid }) => pid));
    assert.deepEqual([...getAckedPids().difference(storedPids)], []);
    assert.equal(clock.tick, storedPids.size, 'one tick for each write that is there');
  });

  soakTest(
    'reads and writes resume when the primary goes silent without closing its connections',
    async (t) => {
      // Use the same value as `colonnade deploy`.
      await using store = await start(4000);
      await using reader = await openMongoReader(options);
      const query = { since: undefined, scopes: ['base'], collections: false, masters: [], minions: [] };
      const lanes = ['a', 'b', 'c'].map((name) => startWriting(store, name));
      const stopLanes = () => Promise.all(lanes.map((lane) => lane.stop()));
      await using _stopped = { [Symbol.asyncDispose]: async () => void (await stopLanes()) };
      await waitFor('writes', () => lanes.every(({ acked }) => acked.size > 3), WAIT);
      await reader.snapshot(query);
      const primary = await replicaSet.waitForPrimary();
      await primary.kill('SIGSTOP');
      await using _ended = { [Symbol.asyncDispose]: () => primary.kill('SIGKILL') };
      const silentSinceMs = performance.now();
      const measureWait = (label: string, isDone: () => unknown) =>
        waitFor(label, isDone, WAIT).then(() => Math.round(performance.now() - silentSinceMs));
      const counts = lanes.map(({ acked }) => acked.size);
      const tookMs = await Promise.all([
        measureWait('a read', () => reader.snapshot(query)),
        measureWait('writes', () => lanes.every(({ acked }, i) => acked.size > (counts[i] ?? 0) + 1)),
      ]);
      t.diagnostic(`reads and writes resumed after ${tookMs.join(' and ')} ms`);
      assert.ok(tookMs[0] < 20_000 && tookMs[1] < 30_000, tookMs.join());
      await stopLanes();
      const storedPids = new Set((await reader.snapshot(query)).scopes.get('base')?.map(({ pid }) => pid));
      for (const { acked, codes } of lanes) {
        assert.deepEqual([...acked.difference(storedPids)], []);
        assert.deepEqual([...codes.difference(new Set(['ok', 'unavailable']))], []);
      }
    },
  );

  test('refuses a write and the one queued behind it without a majority, and recovers with one', async () => {
    await using store = await start();
    let tries = 0;
    const waitForWrite = () => waitFor('a write', () => createPillar(store, `try-${tries++}`), WAIT);
    await waitForWrite();
    const primary = await replicaSet.waitForPrimary();
    const others = replicaSet.members.filter((member) => member !== primary);
    for (const member of others) await member.kill('SIGSTOP');
    const queuedWrite = delay(1000).then(() => captureErrorCode(createPillar(store, 'behind')));
    assert.deepEqual(
      [await captureErrorCode(createPillar(store, 'p2')), await queuedWrite],
      ['unavailable', 'unavailable'],
    );
    for (const member of others) await member.kill('SIGCONT');
    await waitForWrite();
  });

  test('reads the latest write despite a lagging member, even after an election', async () => {
    await using store = await start(5000);
    await using reader = await openMongoReader(options);
    const query = { since: undefined, scopes: ['base'], collections: false, masters: [], minions: [] };
    const read = async () => (await reader.snapshot(query)).scopes.get('base')?.length;
    const primary = await replicaSet.waitForPrimary();
    const lagging = replicaSet.members.find((member) => member !== primary);
    await lagging?.kill('SIGSTOP');
    for (let count = 1; count <= 20; count++) {
      await createPillar(store, `p${count}`);
      assert.equal(await read(), count);
    }
    // A reader that has seen no write for a while reads without a transaction.
    let readsInSession = 0;
    await using idleReader = await openMongoReader({
      ...options,
      onCommand: ({ command }) => {
        if (command.find === 'pillars' && command.readConcern?.afterClusterTime) readsInSession++;
      },
    });
    const { clock: since } = await idleReader.snapshot(query);
    const readWhileIdle = async () =>
      (await idleReader.snapshot({ ...query, since })).scopes.get('base')?.length;
    await readWhileIdle();
    // Only one of the two remaining members has all the writes.
    await lagging?.kill('SIGCONT');
    await primary.kill('SIGKILL');
    const counts = [read, readWhileIdle].map((count) => waitFor('a snapshot', count, WAIT));
    assert.deepEqual(await Promise.all(counts), [20, 20]);
    assert.ok(readsInSession > 0);
    let tries = 0;
    const { clock } = await waitFor('a write', () => createPillar(store, `try-${tries++}`), WAIT);
    assert.equal(await waitFor('a snapshot', readWhileIdle, WAIT), clock.tick);
  });
});
