import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { LIMITS, minionTarget } from '@colonnade/contracts';
import {
  buildApiRole,
  type Clock,
  type ImportChange,
  openMongoReader,
  openMongoStore,
} from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';
import { skipWithoutMongo, startTestMongo, type TestMongo } from '@colonnade/test-support/mongo';
import { type Document, Long, MongoClient } from 'mongodb';
import { type EstateHarness, runAdapterSuite } from './adapter-suite/adapter-suite.ts';
import { listLeafStages, recordQueries } from './mongo-queries.ts';

const WRITER = fileURLToPath(new URL('./suite-writer-mongo.ts', import.meta.url));
const skip = await skipWithoutMongo();

let mongo: TestMongo | undefined;
const queries = recordQueries();
after(() => mongo?.[Symbol.asyncDispose]());

/** On a busy machine, a write or member discovery can take longer than the normal timeouts. */
const TIMEOUT_MS = 60_000;
/**
 * Databases from finished tests. They are reused because creating one takes a second, ten times as long as emptying
 * one.
 */
const reusableDatabases: string[] = [];

/** All tests in this file share one server, and each gets an empty database. */
async function createHarness(): Promise<EstateHarness> {
  mongo ??= await startTestMongo();
  const { url, user, password, freshDatabase } = mongo;
  let database: string | undefined;
  const getLocation = () => {
    database ??= freshDatabase();
    return { url, user, password, database, selectTimeoutMs: TIMEOUT_MS };
  };
  let isReusable = true;
  const spawnWriter = () => {
    isReusable = false;
    const env = {
      ...process.env,
      COLONNADE_TEST_STORE: JSON.stringify({ ...getLocation(), writeTimeoutMs: TIMEOUT_MS }),
    };
    return spawn(process.execPath, [WRITER], { stdio: ['ignore', 'pipe', 'inherit'], env });
  };
  return {
    openStore: (overrides) => {
      // A test that opens a reader first expects that there is no estate yet.
      database ??= reusableDatabases.pop();
      const options = { ...getLocation(), ...overrides, writeTimeoutMs: TIMEOUT_MS };
      return openMongoStore({ ...options, onCommand: queries.record });
    },
    openReader: () => openMongoReader({ ...getLocation(), onCommand: queries.record }),
    spawnWriter,
    [Symbol.asyncDispose]: async () => {
      // A killed writer may have left a transaction open, which blocks the database for a minute.
      if (!isReusable || database === undefined) return;
      if (await emptyEstate(connect(mongo as TestMongo), database)) reusableDatabases.push(database);
    },
  };
}

function connect({ url, user, password = '' }: TestMongo): MongoClient {
  return new MongoClient(url, user === undefined ? {} : { auth: { username: user, password } });
}

/**
 * Resets the estate to its state after a first start.
 * @returns false if there is no estate
 */
async function emptyEstate(connection: MongoClient, database: string): Promise<boolean> {
  await using client = connection;
  const db = client.db(database);
  const clock = await db.collection<{ _id: string }>('colonnade_meta').findOne({ _id: 'clock' });
  if (clock === null) return false;
  for (const collection of await db.collections()) await collection.deleteMany({});
  const zero = Long.fromNumber(0);
  const { _id, schema_version } = clock as { _id: string; schema_version?: number };
  const first = { _id, schema_version, incarnation: randomUUID(), tick: zero, changes_floor: zero };
  await db
    .collection<{ _id: string }>('colonnade_meta')
    .insertOne(first, { writeConcern: { w: 'majority' } });
  return true;
}

runAdapterSuite('MongoDB', createHarness, { skip });

test("listing root pillars reads no minion's pillars", { skip }, async () => {
  mongo ??= await startTestMongo();
  const { url, user, password, freshDatabase } = mongo;
  const recorder = recordQueries();
  const timeouts = { selectTimeoutMs: TIMEOUT_MS, writeTimeoutMs: TIMEOUT_MS };
  const location = { url, user, password, database: freshDatabase(), ...timeouts };
  await using store = await openMongoStore({ ...location, onCommand: recorder.record });
  const minionPillars = ['a', 'b', 'c'].map((pid) => h.createPillar(pid, minionTarget('web', 'm')));
  await store.write(
    h.batch([h.putMaster('m'), h.putMinion('m', 'web'), ...minionPillars, h.createPillar('r')]),
  );
  await store.listPillars({ tgtTypes: ['root'] }, { after: undefined, limit: 10 });
  const { find } = recorder.list().findLast((query) => query.find.find === 'pillars') ?? {};
  await using client = connect(mongo);
  const plan = await client.db(location.database).command({ explain: find, verbosity: 'executionStats' });
  assert.deepEqual([plan.executionStats.nReturned, plan.executionStats.totalDocsExamined], [1, 1]);
});

test('a page of previous states reads none of the later pages', { skip }, async () => {
  mongo ??= await startTestMongo();
  const { url, user, password, freshDatabase } = mongo;
  const recorder = recordQueries();
  const timeouts = { selectTimeoutMs: TIMEOUT_MS, writeTimeoutMs: TIMEOUT_MS };
  const location = { url, user, password, database: freshDatabase(), ...timeouts };
  await using store = await openMongoStore({ ...location, onCommand: recorder.record });
  const minions = ['a', 'b', 'c', 'd'].map((id) => h.putMinion('m', id));
  const tick = await h.writeTick(store, h.putMaster('m'), ...minions);
  await h.writeTick(store, ...minions.map((minion) => ({ ...minion, expect: tick })));
  await using view = await store.openView();
  await view.listStatesSince('minions', 0);
  const { find } = recorder.list().findLast((query) => query.find.find === 'colonnade_former') ?? {};
  await using client = connect(mongo);
  const explain = { ...find, limit: 1 };
  const plan = await client.db(location.database).command({ explain, verbosity: 'executionStats' });
  assert.deepEqual([plan.executionStats.nReturned, plan.executionStats.totalDocsExamined], [1, 1]);
});

test('long reads come in batches, so that other requests run in between', { skip }, async () => {
  mongo ??= await startTestMongo();
  const { url, user, password, freshDatabase } = mongo;
  const timeouts = { selectTimeoutMs: TIMEOUT_MS, writeTimeoutMs: TIMEOUT_MS };
  const location = { url, user, password, database: freshDatabase(), ...timeouts };
  const commands: Document[] = [];
  await using store = await openMongoStore({
    ...location,
    onCommand: ({ command }) => commands.push(command),
  });
  const ids = Array.from({ length: 1100 }, (_, i) => `p${i}`);
  const changes = ids.map((id) => h.createPillar(id)) as ImportChange[];
  while (changes.length > 0) await store.stageImport('i', changes.splice(0, LIMITS.importStageRows));
  await store.applyImport('i', { changes: ids.length, by: 'ada', atMs: h.NOW_MS, events: [] });
  commands.length = 0;

  assert.equal((await store.pickPillars({ pid: ids })).length, ids.length);
  const { scopes } = await h.takeSnapshot(store, { scopes: ['base'] });
  assert.equal(scopes.get('base')?.length, ids.length);
  await store.pickMinions(['m/web']);
  const reads = commands.filter(({ find, collection }) =>
    ['pillars', 'colonnade_minions'].includes(find ?? collection),
  );
  assert.deepEqual(
    reads.map(({ batchSize }) => batchSize),
    [1000, 1000, 1000, 1000, 1000],
  );
});

test('while nobody writes, a reader gets rows without a transaction', {
  skip,
}, async () => {
  mongo ??= await startTestMongo();
  const { url, user, password, freshDatabase } = mongo;
  const location = {
    url,
    user,
    password,
    database: reusableDatabases.pop() ?? freshDatabase(),
    selectTimeoutMs: TIMEOUT_MS,
  };
  await using store = await openMongoStore({ ...location, writeTimeoutMs: TIMEOUT_MS });
  await h.writeTick(store, h.createPillar('p1'));
  const commands: Document[] = [];
  await using reader = await openMongoReader({
    ...location,
    onCommand: ({ command }) => commands.push(command),
  });
  const captureReads = async (since: Clock | undefined) => {
    commands.length = 0;
    await h.takeSnapshot(reader, { since, scopes: ['base'] });
    return commands.map(({ find, readConcern }) => [
      find,
      readConcern?.level,
      'afterClusterTime' in (readConcern ?? {}),
    ]);
  };
  const { clock } = await h.takeSnapshot(reader, { scopes: ['base'] });
  await h.takeSnapshot(reader, { since: clock });
  const newestClock = ['colonnade_meta', 'linearizable', false];
  const inSession = ['colonnade_meta', 'pillars'].map((table) => [table, 'majority', true]);
  assert.deepEqual((await captureReads(clock)).sort(), [newestClock, ...inSession]);
  // With CACHE=off, a merger keeps no clock and other programs may be writing.
  const [_freshClock, firstRead] = await captureReads(undefined);
  assert.deepEqual(firstRead, ['colonnade_meta', 'snapshot', false]);
  await reader.listMasters();
  assert.deepEqual(Object.keys(commands.at(-1)?.readConcern), ['level'], 'the time stays in its session');
});

test('none of the queries above scans a whole collection', { skip }, async () => {
  assert.ok(mongo !== undefined);
  await using client = connect(mongo);
  const recordedQueries = queries.list();
  assert.ok(recordedQueries.length > 40, `only ${recordedQueries.length} queries were seen`);
  for (const { database, label, find } of recordedQueries) {
    const plan = await client.db(database).command({ explain: find, verbosity: 'queryPlanner' });
    const leaves = listLeafStages(plan.queryPlanner.winningPlan);
    assert.ok(leaves.length > 0, label);
    // EOF is the plan for an empty list, which reads nothing.
    for (const stage of leaves)
      assert.match(stage, /^(?:EXPRESS_)?(?:CLUSTERED_)?IXSCAN$|^IDHACK$|^EOF$/u, label);
  }
});

test('buildApiRole grants exactly the privileges that the tests above used', {
  skip,
}, () => {
  const granted = buildApiRole('x').privileges.flatMap(({ resource, actions }) =>
    actions
      .filter((action) => ['find', 'insert', 'update', 'remove'].includes(action))
      .map((action) => `${resource.collection} ${action}`),
  );
  assert.deepEqual(queries.actions(), granted.sort());
});
