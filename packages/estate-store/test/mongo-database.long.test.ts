import assert from 'node:assert/strict';
import { after, afterEach, before, beforeEach, describe, test } from 'node:test';
import type { ErrorCode } from '@colonnade/contracts';
import {
  type EstateReader,
  type EstateStore,
  openMongoReader,
  openMongoStore,
} from '@colonnade/estate-store';
import { skipWithoutMongo, startTestMongo, type TestMongo } from '@colonnade/test-support/mongo';
import { parseValue } from '@colonnade/value';
import { type CommandStartedEvent, type Db, FindCursor, Int32, Long, MongoClient, ObjectId } from 'mongodb';

function createPillar(store: EstateStore, pid: string, value = parseValue('"x"'), isSecret = false) {
  const target = { tgtType: 'root', tgtId: 'root', pillarenv: 'base' } as const;
  const record = { ...target, pid, name: pid, value, isSecret };
  return store.write({ mutations: [{ kind: 'pillar.create', record }], events: [], by: 'ada', atMs: 1 });
}

const readSnapshot = (reader: EstateReader, scopes: string[] = []) =>
  reader.snapshot({ since: undefined, scopes, collections: false, masters: [], minions: [] });

const listPids = async (reader: EstateReader) =>
  (await readSnapshot(reader, ['base'])).scopes.get('base')?.map(({ pid }) => pid);

const assertRefused = (promise: Promise<unknown>, code: ErrorCode, message: RegExp) =>
  assert.rejects(promise, (error: { code?: unknown; message: string }) => {
    assert.equal(error.code, code, error.message);
    assert.match(error.message, message);
    return true;
  });

/** Builds a document as another program would write it. */
const buildForeignDocument = (name: string, value: unknown) => ({
  tgt_type: 'root',
  tgt_id: 'root',
  pillarenv: 'base',
  name,
  value,
  is_secret: false,
  created_by: 'eve',
});

describe("an estate's MongoDB database", { skip: await skipWithoutMongo() }, () => {
  let mongo: TestMongo;
  let client: MongoClient;
  let db: Db;
  let options: { url: string; user?: string; password?: string; database: string; selectTimeoutMs: number };

  before(async () => {
    mongo = await startTestMongo();
    const { url, user, password } = mongo;
    const auth = user === undefined ? {} : { auth: { username: user, password: password ?? '' } };
    client = new MongoClient(url, { ...auth, promoteValues: false });
  });
  after(async () => {
    await client?.close();
    await mongo?.[Symbol.asyncDispose]();
  });
  beforeEach(() => {
    const { url, user, password } = mongo;
    const account = user === undefined || password === undefined ? {} : { user, password };
    // On a busy machine the client takes seconds to find the members.
    options = { url, ...account, database: mongo.freshDatabase(), selectTimeoutMs: 30_000 };
    db = client.db(options.database);
  });
  afterEach(() => db.dropDatabase());

  test("stores a pillar with Salt.Box's fields, including those of an encrypted value", async () => {
    await using store = await openMongoStore(options);
    const sealed = { v: 1, alg: 'A256GCM', kid: 'core-kek-v1', nonce_b64: 'AAAA', ct_b64: 'BBBB' };
    const wrapped = { dek_wrap_alg: 'A256GCM', dek_wrap_nonce_b64: 'CC', dek_wrapped_b64: 'DD' };
    const value = parseValue(JSON.stringify({ $enc: { ...sealed, ...wrapped } }));
    await createPillar(store, 'p1', value, true);
    const document: Record<string, unknown> = (await db.collection('pillars').findOne({})) ?? {};
    const { _id, created_at, updated_at, ...rest } = document;
    assert.ok(_id instanceof ObjectId && created_at instanceof Date && updated_at instanceof Date);
    assert.deepEqual(rest, {
      tgt_type: 'root',
      tgt_id: 'root',
      name: 'p1',
      pillarenv: 'base',
      value: { $enc: { ...sealed, v: new Int32(1), ...wrapped } },
      is_secret: true,
      created_by: 'ada',
      updated_by: 'ada',
      pid: 'p1',
      tick: Long.fromNumber(1),
      // Stored at the top level so that an index can count a key's uses.
      kid: 'core-kek-v1',
    });
  });

  test('switching to or from a value that BSON cannot hold leaves no stale value behind', async () => {
    await using store = await openMongoStore(options);
    const readFieldNames = async () => Object.keys((await db.collection('pillars').findOne({})) ?? {});
    const update = (text: string) =>
      store.write({
        mutations: [
          {
            kind: 'pillar.update',
            pid: 'p1',
            expectTick: undefined,
            value: parseValue(text),
            isSecret: false,
          },
        ],
        events: [],
        by: 'ada',
        atMs: 1,
      });
    await createPillar(store, 'p1', parseValue('{"a\\u0000":1}'));
    assert.ok((await readFieldNames()).includes('value_json') && !(await readFieldNames()).includes('value'));
    await update('{"a":1}');
    assert.ok(!(await readFieldNames()).includes('value_json') && (await readFieldNames()).includes('value'));
    await update('{"$ref":1}');
    assert.deepEqual((await store.getPillar('p1'))?.value, parseValue('{"$ref":1}'));
  });

  test('stores that open a new database concurrently all find it migrated, with the same clock', async () => {
    const stores = await Promise.all(Array.from({ length: 5 }, () => openMongoStore(options)));
    const clocks = await Promise.all(stores.map(async (store) => (await readSnapshot(store)).clock));
    assert.equal(new Set(clocks.map(({ incarnation }) => incarnation)).size, 1);
    await Promise.all(stores.map((store) => store[Symbol.asyncDispose]()));
    assert.equal(await db.collection('colonnade_writers').countDocuments(), 0, 'who is gone is not listed');
    const unique = (await db.collection('pillars').indexes()).find(
      (index) => index.unique && 'tgt_id' in index.key,
    );
    assert.deepEqual(Object.keys(unique?.key ?? {}), ['tgt_type', 'tgt_id', 'name', 'pillarenv']);
  });

  test('reuses an index that another program created under a different name', async () => {
    const key = { tgt_type: 1, tgt_id: 1, name: 1, pillarenv: 1 } as const;
    await db.collection('pillars').createIndex(key, { unique: true, name: 'of_another' });
    await using store = await openMongoStore(options);
    await createPillar(store, 'p1');
    const names = (await db.collection('pillars').indexes()).map(({ name }) => name);
    assert.equal(names.filter((name) => name?.includes('tgt_type')).length, 0);
    assert.equal((await store.findPillar('root', 'root', 'p1', 'base'))?.pid, 'p1');
  });

  test("refuses another program's index if its options differ, and says so", async () => {
    const key = { tgt_type: 1, tgt_id: 1, name: 1, pillarenv: 1 } as const;
    for (const other of [{}, { unique: true, partialFilterExpression: { is_secret: true } }]) {
      await db.collection('pillars').createIndex(key, { ...other, name: 'of_another' });
      await assertRefused(openMongoStore(options), 'misconfigured', /another program's index/u);
      await db.collection('pillars').dropIndex('of_another');
    }
    await using store = await openMongoStore(options);
    await createPillar(store, 'p1');
  });

  test('writers and readers refuse a newer schema, even when already open', async () => {
    await using store = await openMongoStore(options);
    await using reader = await openMongoReader(options);
    await reader.ping();
    await db.collection('colonnade_meta').updateOne({}, { $set: { schema_version: 99 } });
    await assertRefused(
      openMongoStore(options),
      'misconfigured',
      /schema 99, but this release supports only up to \d+:/u,
    );
    await assertRefused(readSnapshot(reader), 'misconfigured', /schema 99/u);
    await assertRefused(createPillar(store, 'p1'), 'misconfigured', /schema 99/u);
  });

  test("opening a store does not adopt another program's pillars", async () => {
    await db.collection<object>('pillars').insertOne(buildForeignDocument('a', 'x'));
    await assertRefused(openMongoStore(options), 'misconfigured', /adopt them first/u);
    assert.equal(await db.collection('colonnade_meta').countDocuments(), 0);
  });

  test("another program's writes appear in the next snapshot, and a non-JSON value fails its scope", async () => {
    await using store = await openMongoStore(options);
    await createPillar(store, 'p1');
    const { insertedId } = await db
      .collection<object>('pillars')
      .insertOne(buildForeignDocument('a', { n: 1, f: 1.5 }));
    const [pillar] = (await readSnapshot(store, ['base'])).scopes.get('base') ?? [];
    assert.deepEqual(
      { pid: pillar?.pid, value: pillar?.value, createdBy: pillar?.createdBy, tick: pillar?.tick },
      { pid: String(insertedId), value: parseValue('{"f":1.5,"n":1}'), createdBy: 'eve', tick: 0 },
    );
    await assertRefused(createPillar(store, 'a'), 'already_exists', /a pillar with this name/u);
    await db.collection<object>('pillars').insertOne(buildForeignDocument('b', new Date()));
    await assertRefused(readSnapshot(store, ['base']), 'internal', /a type that JSON does not support/u);
    await readSnapshot(store, ['prod']);
  });

  test('a store that saw newer data refuses an older copy restored without a new incarnation', async () => {
    await using store = await openMongoStore(options);
    await createPillar(store, 'p1');
    await createPillar(store, 'p2');
    await readSnapshot(store);
    await db.collection('colonnade_meta').updateOne({}, { $set: { tick: Long.fromNumber(1) } });
    await assertRefused(readSnapshot(store), 'unavailable', /clock went back/u);
    await using _restored = await openMongoStore({ ...options, newIncarnation: true });
    assert.deepEqual(await listPids(store), ['p1', 'p2']);
  });

  test('deletes expired change lists', async () => {
    await using store = await openMongoStore({ ...options, changeTicksKept: 5 });
    await Promise.all(Array.from({ length: 300 }, (_, i) => createPillar(store, `p${i}`)));
    const remainingCount = await db.collection('colonnade_changes').countDocuments();
    assert.ok(remainingCount < 120, `${remainingCount} are left`);
  });

  test('a refused write does not affect the writes queued with it', async () => {
    await using store = await openMongoStore(options);
    const pids = ['a', 'b', 'a', 'c', 'd'];
    const outcomes = await Promise.allSettled(pids.map((pid) => createPillar(store, pid)));
    assert.deepEqual(
      outcomes.map((outcome) =>
        outcome.status === 'fulfilled' ? outcome.value.clock.tick : outcome.reason.code,
      ),
      [1, 2, 'conflict', 3, 4],
    );
    assert.deepEqual(await listPids(store), ['a', 'b', 'c', 'd']);
  });

  test('restarts a multi-query read when the server kills its transaction', async (t) => {
    let killed: Promise<unknown> | undefined;
    const reads: string[] = [];
    const onCommand = ({ commandName, command }: CommandStartedEvent) => {
      if (commandName !== 'find' || command.find !== 'colonnade_collections' || !command.txnNumber) return;
      reads.push(command.filter._id);
      killed ??= db.command({ killSessions: [command.lsid] });
    };
    await using store = await openMongoStore(options);
    await using readingStore = await openMongoStore({ ...options, onCommand });
    const ids = Array.from({ length: 30 }, (_, i) => `c${String(i).padStart(2, '0')}`);
    const mutations = ids.map((id, i) => {
      const record = { id, name: id, parentId: i === 0 ? undefined : ids[i - 1], owner: 'ada' };
      return { kind: 'collection.put', expect: 'absent', record } as const;
    });
    await store.write({ mutations, events: [], by: 'ada', atMs: 1 });
    // Pause the read until its session has been killed.
    const { toArray } = FindCursor.prototype;
    t.mock.method(FindCursor.prototype, 'toArray', async function (this: FindCursor) {
      await killed;
      return await toArray.call(this);
    });
    const branch = await readingStore.getBranch('c29');
    await killed;
    assert.deepEqual(
      branch.map(({ id }) => id),
      ids,
    );
    assert.ok(reads.filter((id) => id === 'c29').length > 1, 'it started over');
  });

  for (const lockedCollection of ['colonnade_meta', 'pillars']) {
    test(`a writer that died during a transaction on ${lockedCollection} blocks others for a second rather than a minute`, async () => {
      await using store = await openMongoStore(options);
      await createPillar(store, 'p1');
      await using session = client.startSession();
      const hold = async () => {
        session.startTransaction();
        await db.collection(lockedCollection).updateOne({}, { $set: { held: true } }, { session });
      };
      const update = {
        kind: 'pillar.update',
        pid: 'p1',
        expectTick: undefined,
        value: 2n,
        isSecret: true,
      } as const;
      const batch = { mutations: [update], events: [], by: 'ada', atMs: 1 };

      await hold();
      await assertRefused(store.write(batch), 'unavailable', /temporarily unavailable/u);
      await session.abortTransaction();
      assert.equal((await store.write(batch)).clock.tick, 2);

      await db.collection<{ _id: unknown }>('colonnade_writers').insertOne({ _id: session.id?.id });
      await hold();
      assert.equal((await store.write(batch)).clock.tick, 3);
      // The write succeeded well within the server's one-minute transaction limit, so the store must have killed the
      // transaction.
      await assert.rejects(session.commitTransaction());
    });
  }
});
