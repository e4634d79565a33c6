import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { after, before, describe, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { ColonnadeError } from '@colonnade/contracts';
import { type EstateStore, type ImportChange, openMongoStore } from '@colonnade/estate-store';
import { putCollection, putMaster } from '@colonnade/test-support/estate-store/harness';
import { skipWithoutMongo, startTestMongo, type TestMongo } from '@colonnade/test-support/mongo';
import { waitFor } from '@colonnade/test-support/wait-for';
import { parseValue } from '@colonnade/value';
import { MongoClient } from 'mongodb';

/** Applying an import is the only long transaction on MongoDB. These tests run it alongside other writes. */

const ROWS = 400;
const root = { tgtType: 'root', tgtId: 'root', pillarenv: 'base' } as const;
const createPillar = (pid: string) =>
  ({ kind: 'pillar.create', record: { ...root, pid, name: pid, value: 1n, isSecret: false } }) as const;

async function stage(store: EstateStore, id: string): Promise<void> {
  for (let start = 0; start < ROWS; start += 100) {
    const changes: ImportChange[] = Array.from({ length: 100 }, (_, n) => createPillar(`${id}${start + n}`));
    await store.stageImport(id, changes);
  }
}

describe('an import on MongoDB', { skip: await skipWithoutMongo() }, () => {
  let mongo: TestMongo;
  before(async () => {
    mongo = await startTestMongo();
  });
  after(() => mongo?.[Symbol.asyncDispose]());

  const newLocation = () => {
    const { url, user, password } = mongo;
    // On a busy machine the client takes seconds to find the members.
    return { url, user, password, database: mongo.freshDatabase(), selectTimeoutMs: 30_000 };
  };

  test('writes many minions with few queries, under the same rules as a single minion', async () => {
    let queries = 0;
    await using store = await openMongoStore({ ...newLocation(), onCommand: () => void queries++ });
    const header = { by: 'ada', atMs: 1, events: [] };
    const put = (id: string, collections = ['web'], master = 'm1') =>
      ({
        kind: 'minion.put',
        expect: 'absent',
        record: { master, id, collections, registeredBy: 'ada' },
      }) as const;
    const run = async (id: string, changes: readonly ImportChange[]) => {
      await store.stageImport(id, changes);
      return store.applyImport(id, { ...header, changes: changes.length });
    };
    await store.write({
      ...header,
      mutations: [
        putMaster('m1'),
        putCollection('web'),
        putCollection('ruled'),
        { ...put('old', []), byRule: ['ruled'] },
        {
          kind: 'inventory.put',
          expect: 'absent',
          record: { master: 'm1', id: 'n7', facts: parseValue('{}') },
        },
      ],
    });

    queries = 0;
    const added = Array.from({ length: 199 }, (_, n) => put(`n${n}`));
    const { clock } = await run('many', [...added, { ...put('old'), expect: undefined }]);
    assert.ok(queries < 100, `${queries} queries`);
    assert.deepEqual(await store.getMinion('m1', 'n198'), { ...put('n198').record, tick: clock.tick });
    assert.deepEqual((await store.getMinion('m1', 'old'))?.collections, ['ruled', 'web']);
    assert.equal((await store.getInventory('m1', 'n7'))?.accepted, true);

    await assert.rejects(run('there', [put('a'), put('old')]), { code: 'precondition_failed' });
    await assert.rejects(run('twice', [put('a'), put('a')]), { code: 'precondition_failed' });
    await assert.rejects(run('collection', [put('a', ['none'])]), { code: 'not_found' });
    await assert.rejects(run('master', [put('a', [], 'none')]), { code: 'unknown_master' });
    assert.equal(await store.getMinion('m1', 'a'), undefined);
  });

  test('finishes even though another process writes continuously', async () => {
    const options = newLocation();
    await using store = await openMongoStore(options);
    await using other = await openMongoStore(options);
    await stage(store, 'i');
    let writeCount = 0;
    let isDone = false;
    const writing = (async () => {
      for (let n = 0; !isDone; n++) {
        try {
          await other.write({ mutations: [createPillar(`w${n}`)], events: [], by: 'eve', atMs: 1 });
          writeCount += 1;
        } catch (error) {
          // The other writer's normal timeout also applies while it waits for the import.
          assert.ok(error instanceof ColonnadeError && error.code === 'unavailable', String(error));
        }
        await setImmediate();
      }
    })();
    await waitFor('a first write', () => writeCount > 0);
    const before = writeCount;
    const { clock } = await store.applyImport('i', { changes: ROWS, by: 'ada', atMs: 1, events: [] });
    isDone = true;
    await writing;
    assert.ok(writeCount > before && clock.tick > 1, `${writeCount} writes, tick ${clock.tick}`);
    const { rows } = await store.listPillars({ tgtTypes: ['root'] }, { after: undefined, limit: 500 });
    assert.equal(rows.filter(({ tick }) => tick === clock.tick).length, ROWS);
    await other.write({ mutations: [createPillar('last')], events: [], by: 'eve', atMs: 1 });
  });

  test('leaves nothing behind if it is killed while being applied, and other writers continue', async () => {
    const options = newLocation();
    await using store = await openMongoStore(options);
    const auth = { username: options.user ?? '', password: options.password ?? '' };
    await using client = new MongoClient(options.url, options.user === undefined ? {} : { auth });
    const writers = client.db(options.database).collection('colonnade_writers');
    const env = { ...process.env, COLONNADE_TEST_IMPORT: JSON.stringify({ options, rows: ROWS }) };
    const script = fileURLToPath(new URL('./mongo-import-writer.ts', import.meta.url));
    const child = spawn(process.execPath, [script], { env, stdio: 'inherit' });
    const activeHoldFilter = { held_until: { $gt: new Date() } };
    assert.deepEqual(await once(child, 'exit'), [null, 'SIGKILL']);
    assert.equal(await writers.countDocuments(activeHoldFilter), 1);
    const { rows } = await store.listPillars({ tgtTypes: ['root'] }, { after: undefined, limit: 500 });
    assert.deepEqual(rows, []);
    const clock = await waitFor(
      'a write after it',
      () =>
        store.write({ mutations: [createPillar('next')], events: [], by: 'eve', atMs: 1 }).then(
          (result) => result.clock,
          () => undefined,
        ),
      { limitMs: 60_000 },
    );
    assert.equal(clock.tick, 1);
    assert.equal(await store.sweepImports(-60_000), 1);
  });
});
