import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { minionTarget } from '@colonnade/contracts';
import { apiRole, type Clock, openMongoReader, openMongoStore } from '@colonnade/estate-store';
import { type Document, Long, MongoClient } from 'mongodb';
import { mongoForTests, skipWithoutMongo, type TestMongo } from '../../../test/support/mongo.ts';
import { type EstateHarness, runAdapterSuite } from './adapter-suite/adapter-suite.ts';
import * as h from './adapter-suite/harness.ts';
import { leavesOf, recordQueries } from './mongo-queries.ts';

const WRITER = fileURLToPath(new URL('./suite-writer-mongo.ts', import.meta.url));
const skip = await skipWithoutMongo();

let mongo: TestMongo | undefined;
const queries = recordQueries();
after(() => mongo?.[Symbol.asyncDispose]());

/** On a busy machine, a write or member discovery can take longer than the normal timeouts. */
const PATIENCE_MS = 60_000;
/**
 * Databases from finished tests. They are reused because creating one takes a second, ten times as long as emptying
 * one.
 */
const used: string[] = [];

/** All tests in this file share one server, and each gets an empty database. */
async function createHarness(): Promise<EstateHarness> {
  mongo ??= await mongoForTests();
  const { url, user, password, freshDatabase } = mongo;
  let database: string | undefined;
  const place = () => {
    database ??= freshDatabase();
    return { url, user, password, database, selectTimeoutMs: PATIENCE_MS };
  };
  let isLeftAlone = true;
  const spawnWriter = () => {
    isLeftAlone = false;
    const env = {
      ...process.env,
      COLONNADE_TEST_STORE: JSON.stringify({ ...place(), writeTimeoutMs: PATIENCE_MS }),
    };
    return spawn(process.execPath, [WRITER], { stdio: ['ignore', 'pipe', 'inherit'], env });
  };
  return {
    openStore: (more) => {
      // A test that opens a reader first expects that there is no estate yet.
      database ??= used.pop();
      const options = { ...place(), ...more, writeTimeoutMs: PATIENCE_MS };
      return openMongoStore({ ...options, onCommand: queries.record });
    },
    openReader: () => openMongoReader({ ...place(), onCommand: queries.record }),
    spawnWriter,
    [Symbol.asyncDispose]: async () => {
      // A killed writer may have left a transaction open, which blocks the database for a minute.
      if (!isLeftAlone || database === undefined) return;
      if (await emptyEstate(connect(mongo as TestMongo), database)) used.push(database);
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
  mongo ??= await mongoForTests();
  const { url, user, password, freshDatabase } = mongo;
  const own = recordQueries();
  const patience = { selectTimeoutMs: PATIENCE_MS, writeTimeoutMs: PATIENCE_MS };
  const place = { url, user, password, database: freshDatabase(), ...patience };
  await using store = await openMongoStore({ ...place, onCommand: own.record });
  const ofMinion = ['a', 'b', 'c'].map((pid) => h.createPillar(pid, minionTarget('web', 'm')));
  await store.write(h.batch([h.putMaster('m'), h.putMinion('m', 'web'), ...ofMinion, h.createPillar('r')]));
  await store.listPillars({ tgtTypes: ['root'] }, { after: undefined, limit: 10 });
  const { find } = own.all().findLast((one) => one.find.find === 'pillars') ?? {};
  await using client = connect(mongo);
  const plan = await client.db(place.database).command({ explain: find, verbosity: 'executionStats' });
  assert.deepEqual([plan.executionStats.nReturned, plan.executionStats.totalDocsExamined], [1, 1]);
});

test('while nobody writes, a reader gets rows without a transaction', {
  skip,
}, async () => {
  mongo ??= await mongoForTests();
  const { url, user, password, freshDatabase } = mongo;
  const place = {
    url,
    user,
    password,
    database: used.pop() ?? freshDatabase(),
    selectTimeoutMs: PATIENCE_MS,
  };
  await using store = await openMongoStore({ ...place, writeTimeoutMs: PATIENCE_MS });
  await h.writeTick(store, h.createPillar('p1'));
  const sent: Document[] = [];
  await using reader = await openMongoReader({ ...place, onCommand: ({ command }) => sent.push(command) });
  const readsOf = async (since: Clock | undefined) => {
    sent.length = 0;
    await h.look(reader, { since, scopes: ['base'] });
    return sent.map(({ find, readConcern }) => [
      find,
      readConcern?.level,
      'afterClusterTime' in (readConcern ?? {}),
    ]);
  };
  const { clock } = await h.look(reader, { scopes: ['base'] });
  await h.look(reader, { since: clock });
  const newestClock = ['colonnade_meta', 'linearizable', false];
  const inSession = ['colonnade_meta', 'pillars'].map((table) => [table, 'majority', true]);
  assert.deepEqual((await readsOf(clock)).sort(), [newestClock, ...inSession]);
  // With CACHE=off, a merger keeps no clock and other programs may be writing.
  assert.deepEqual((await readsOf(undefined)).slice(0, 2), [
    newestClock,
    ['colonnade_meta', 'snapshot', false],
  ]);
  await reader.listMasters();
  assert.deepEqual(Object.keys(sent.at(-1)?.readConcern), ['level'], 'the time stays in its session');
});

test('none of the queries above scans a whole collection', { skip }, async () => {
  assert.ok(mongo !== undefined);
  await using client = connect(mongo);
  const asked = queries.all();
  assert.ok(asked.length > 40, `only ${asked.length} queries were seen`);
  for (const { database, label, find } of asked) {
    const plan = await client.db(database).command({ explain: find, verbosity: 'queryPlanner' });
    const leaves = leavesOf(plan.queryPlanner.winningPlan);
    assert.ok(leaves.length > 0, label);
    // EOF is the plan for an empty list, which reads nothing.
    for (const stage of leaves)
      assert.match(stage, /^(?:EXPRESS_)?(?:CLUSTERED_)?IXSCAN$|^IDHACK$|^EOF$/u, label);
  }
});

test('apiRole grants exactly the privileges that the tests above used', {
  skip,
}, () => {
  const granted = apiRole('x').privileges.flatMap(({ resource, actions }) =>
    actions
      .filter((action) => ['find', 'insert', 'update', 'remove'].includes(action))
      .map((action) => `${resource.collection} ${action}`),
  );
  assert.deepEqual(queries.actions(), granted.sort());
});
