import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, test } from 'node:test';
import type { ColonnadeError } from '@colonnade/contracts';
import {
  type EstateReader,
  type EstateStore,
  openMongoReader,
  openMongoStore,
} from '@colonnade/estate-store';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { generateDatabaseName, skipWithoutMongod } from '@colonnade/test-support/mongo';
import { type ReplicaSet, startReplicaSet } from '@colonnade/test-support/replica-set';
import { waitFor } from '@colonnade/test-support/wait-for';

function createPillar(store: EstateStore, pid: string) {
  const target = { tgtType: 'root', tgtId: 'root', pillarenv: 'base' } as const;
  const record = { ...target, pid, name: pid, value: 'x', isSecret: false };
  const event = { type: 't', subject: 's', data: pid };
  return store.write({ mutations: [{ kind: 'pillar.create', record }], events: [event], by: 'ada', atMs: 1 });
}

const readSnapshot = (reader: EstateReader) =>
  reader.snapshot({ since: undefined, scopes: ['base'], collections: false, masters: [], minions: [] });

const listPids = async (reader: EstateReader) =>
  (await readSnapshot(reader)).scopes.get('base')?.map(({ pid }) => pid);

const captureErrorCode = (promise: Promise<unknown>) =>
  promise.then(
    () => 'nothing was refused',
    (error: ColonnadeError) => error.code,
  );

describe('a server that comes and goes', { skip: await skipWithoutMongod() }, () => {
  let mongo: ReplicaSet;
  let options: { url: string; database: string };

  beforeEach(async () => {
    mongo = await startReplicaSet({ members: 1 });
    options = { url: mongo.url, database: generateDatabaseName() };
  });
  afterEach(() => mongo[Symbol.asyncDispose]());

  test('a URL that prefers Snappy works, although its module is not installed', async () => {
    await using store = await openMongoStore({ ...options, url: `${mongo.url}&compressors=snappy,zlib` });
    await createPillar(store, 'compressed');
    assert.deepEqual(await listPids(store), ['compressed']);
  });

  const kill = async () => mongo.members[0]?.kill('SIGKILL');
  const restart = async () => mongo.members[0]?.restart();

  test('kill -9 of the server loses no acknowledged write, and the open store recovers', async () => {
    await using store = await openMongoStore(options);
    await using reader = await openMongoReader(options);
    const acked: string[] = [];
    for (let round = 0; round < (isSoakTest ? 3 : 1); round++) {
      let stop = false;
      const write = async (lane: number) => {
        for (let i = 0; !stop; i++) {
          const pid = `p-${round}-${lane}-${i}`;
          await createPillar(store, pid);
          acked.push(pid);
        }
      };
      const lanes = Promise.allSettled([write(0), write(1), write(2)]);
      const before = acked.length;
      await waitFor('some writes', () => acked.length > before + 20);
      await kill();
      const refused = (await lanes).map((lane) => lane.status === 'rejected' && lane.reason.code);
      stop = true;
      assert.deepEqual(refused, ['unavailable', 'unavailable', 'unavailable']);
      await restart();
      const { clock } = await waitFor('a snapshot', () => readSnapshot(reader), { limitMs: 20_000 });
      const storedPids = new Set(await listPids(store));
      assert.deepEqual(
        acked.filter((pid) => !storedPids.has(pid)),
        [],
      );
      assert.equal(clock.tick, storedPids.size, 'one tick for each write that is there');
      assert.equal((await store.readOutbox(1000)).length, storedPids.size);
    }
  });

  test('calls to a frozen server fail as unavailable instead of hanging, and work again when it resumes', async () => {
    await using longTimeoutStore = await openMongoStore(options);
    await createPillar(longTimeoutStore, 'p1');
    // These two have short timeouts, so retry anything that must succeed.
    const shortTimeoutOptions = {
      ...options,
      operationTimeoutMs: 1000,
      selectTimeoutMs: 1000,
      writeTimeoutMs: 1000,
    };
    await using store = await waitFor('the store', () => openMongoStore(shortTimeoutOptions));
    await using reader = await openMongoReader(shortTimeoutOptions);
    await waitFor('a first snapshot', () => readSnapshot(reader));
    await mongo.members[0]?.kill('SIGSTOP');
    const calls = [createPillar(store, 'p2'), readSnapshot(reader), reader.ping(), store.getPillar('p1')];
    const codes = await Promise.all(calls.map(captureErrorCode));
    assert.deepEqual(new Set(codes), new Set(['unavailable']));
    await mongo.members[0]?.kill('SIGCONT');
    await waitFor(
      'a write',
      async () => (await captureErrorCode(createPillar(store, 'p3'))) !== 'unavailable',
    );
    const pids = await waitFor('a snapshot', () => listPids(reader));
    assert.ok(pids.includes('p1') && pids.includes('p3'));
  });

  test('without a server, a store fails to open, but a reader opens and works once the server is up', async () => {
    await kill();
    assert.equal(await captureErrorCode(openMongoStore(options)), 'unavailable');
    await using reader = await openMongoReader(options);
    assert.equal(await captureErrorCode(reader.ping()), 'unavailable');
    await restart();
    await using store = await openMongoStore(options);
    await createPillar(store, 'p1');
    assert.deepEqual(await listPids(reader), ['p1']);
  });
});
