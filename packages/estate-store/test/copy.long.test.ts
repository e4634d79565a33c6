import assert from 'node:assert/strict';
import { open as openFile } from 'node:fs/promises';
import path from 'node:path';
import { after, afterEach, before, beforeEach, describe, type TestContext, test } from 'node:test';
import type { ErrorCode } from '@colonnade/contracts';
import {
  copyStore,
  type EstateLocation,
  type EstateStore,
  type Mutation,
  openMongoStore,
  openSqliteStore,
  parseMasterHosts,
  snapshotStore,
} from '@colonnade/estate-store';
import { attachProgressDisplay } from '@colonnade/service-kit/progress';
import {
  skipWithoutMongo,
  skipWithoutMongod,
  startTestMongo,
  type TestMongo,
} from '@colonnade/test-support/mongo';
import { startReplicaSet } from '@colonnade/test-support/replica-set';
import { type TempDir, tempDir } from '@colonnade/test-support/temp';
import { parseValue } from '@colonnade/value';
import { Collection, FindCursor, MongoClient } from 'mongodb';

const VALUES = [
  '1',
  '1.0',
  '-0.0',
  '9223372036854775807',
  '"\\u0000ё🦊"',
  '[[],{"a":[null,true]}]',
  '{"$enc":{"v":1}}',
  '{"__proto__":1,"$set":2.0,"a.b":3}',
  '{"a\\u0000":1}',
  '{"$ref":"a.b","$id":1}',
  '1.7976931348623157e+308',
];
const withoutMongod = await skipWithoutMongod();
const FULL_PAGE = { after: undefined, limit: 500 };

/** Pauses the next copy to or from MongoDB for `work`, when it reaches a table. */
function runDuringCopy(t: TestContext, table: string, work: () => Promise<unknown>): void {
  let hasRun = false;
  const intercept = <K extends string>(prototype: Record<K, (...args: never[]) => unknown>, method: K) => {
    const original = prototype[method];
    const replacement = async function (this: { namespace: unknown }, ...args: never[]) {
      if (!hasRun && String(this.namespace).endsWith(table)) {
        hasRun = true;
        await work();
      }
      return await original.apply(this, args);
    };
    t.mock.method(prototype as Record<string, typeof replacement>, method as string, replacement);
  };
  intercept(Collection.prototype, 'insertMany');
  intercept(FindCursor.prototype, 'hasNext');
}

const assertRefused = (promise: Promise<unknown>, code: ErrorCode, message: RegExp) =>
  assert.rejects(promise, (error: { code?: unknown; message: string }) => {
    assert.equal(error.code, code, error.message);
    assert.match(error.message, message);
    return true;
  });

function createPillar(pid: string, text = '1', overrides: object = {}): Mutation {
  const target = { tgtType: 'root', tgtId: 'root', pillarenv: 'base' } as const;
  return {
    kind: 'pillar.create',
    record: { ...target, pid, name: pid, value: parseValue(text), isSecret: false, ...overrides },
  };
}

const write = (store: EstateStore, ...mutations: Mutation[]) =>
  store.write({
    mutations,
    events: [{ type: 't', subject: 's', data: parseValue('{"f":1.0}') }],
    by: 'ada',
    atMs: 5,
  });

const SAVED_RESPONSE = { scope: 'ada POST k', fingerprint: 'f', response: parseValue('{"i":1,"f":1.0}') };

const REWRAP = {
  key: 'pillars',
  kid: 'k2',
  by: 'ada',
  startedAtMs: 1,
  updatedAtMs: 2,
  finishedAtMs: undefined,
  rewrapped: 3,
  failed: 0,
  left: 4,
};

async function seedEstate(store: EstateStore): Promise<void> {
  const collection = (id: string, parentId?: string): Mutation => ({
    kind: 'collection.put',
    expect: 'absent',
    record: { id, name: id, parentId, owner: 'ada' },
  });
  // The child's id sorts before its parent's.
  await write(store, collection('z'), collection('a', 'z'), collection('m', 'a'));
  const master = { id: 'm1', envs: ['prod', 'qa'], tokenIds: ['t'], onUnknownMinion: 'refuse' } as const;
  const minion = { master: 'm1', id: 'web1', collections: ['m', 'z'], registeredBy: 'ada' };
  const token = {
    id: 't1',
    hash: 'ab',
    sub: 'ada',
    roles: ['admin'] as const,
    scopedRoles: [],
    createdAtMs: 7,
    expiresAtMs: undefined,
    lastUsedAtMs: undefined,
  };
  await write(
    store,
    { kind: 'master.put', expect: 'absent', record: master },
    { kind: 'minion.put', expect: 'absent', record: minion },
    { kind: 'token.put', expect: 'absent', record: token },
    ...['web1', 'web2'].map((id): Mutation => {
      const facts = parseValue('{"$os":1.0,"cpus":2}');
      return { kind: 'inventory.put', expect: 'absent', record: { master: 'm1', id, facts } };
    }),
    {
      kind: 'token.put',
      expect: 'absent',
      record: {
        ...token,
        id: 't2',
        expiresAtMs: 99,
        lastUsedAtMs: 98,
        scopedRoles: [{ role: 'editor', collections: ['z'], name_prefixes: ['é'] }],
      },
    },
  );
  await write(store, ...VALUES.map((text, i) => createPillar(`p${i}`, text)));
  await write(
    store,
    createPillar('c', '"x"', { tgtType: 'collection', tgtId: 'a', pillarenv: 'collection:a;user:ada' }),
  );
  const minions = [{ master: 'm1', id: 'web1' }];
  const task = { id: 'k1', templateId: 'tpl', minions, collections: ['m'], expiresAtMs: 77 };
  await write(
    store,
    {
      kind: 'template.put',
      expect: 'absent',
      record: { id: 'tpl', name: 'T', schema: parseValue('{"$ref":1.0}') },
    },
    { kind: 'task.create', record: { ...task, delivery: '{}' } },
    { kind: 'task.create', record: { ...task, id: 'k2', minions: [], expiresAtMs: undefined } },
  );
  const service = {
    id: 'shop',
    types: parseValue('[{"schema":{"$id":1.0}}]'),
    enrolmentIds: ['e'],
    subscription: '{}',
  };
  await write(store, { kind: 'service.put', expect: 'absent', record: service });
  await write(store, { kind: 'task.setState', id: 'k2', expectTick: undefined, state: 'failed' });
  await write(store, createPillar('gone'), createPillar('é'), createPillar('🦊'), createPillar('\uffff'));
  await write(store, { kind: 'pillar.delete', pid: 'gone', expectTick: undefined });
  const savedResponse = { ...SAVED_RESPONSE, expiresAtMs: Date.now() + 3_600_000 };
  await store.write({
    mutations: [createPillar('idem')],
    events: [],
    by: 'ada',
    atMs: 6,
    idempotency: savedResponse,
  });
  await write(store, { kind: 'vetoHook.set', isInstalled: true });
  await store.acquireLease('relay', 'r1', 60_000);
  await write(store, createPillar('sealed', '{"$enc":{"kid":"k2"}}', { isSecret: true }));
  await store.closeKids(['k1']);
  await store.writeRewrap(REWRAP);
}

/** Reads everything that the store exposes. */
async function dump(store: EstateStore) {
  const tgtTypes = ['root', 'collection', 'minion', 'task_tpl', 'task'] as const;
  const pillars = (await store.listPillars({ tgtTypes }, FULL_PAGE)).rows;
  const pids = [...pillars.map(({ pid }) => pid), 'gone'];
  return {
    pillars,
    versions: await Promise.all(pids.map((pid) => store.listVersions(pid))),
    collections: await store.listCollections(),
    masters: await store.listMasters(),
    vetoHook: await store.readMetadata('veto-hook'),
    minions: await store.listMinions({}, FULL_PAGE),
    tokens: await store.listTokens(),
    templates: await store.listTemplates(FULL_PAGE),
    tasks: await store.listTasks({}, FULL_PAGE),
    inventories: await store.listInventories({}, FULL_PAGE),
    services: await store.listServices(FULL_PAGE),
    outbox: await store.readOutbox(1000),
    answer: await store.findSavedResponse(SAVED_RESPONSE.scope),
    keys: [await store.readClosedKids(), await store.readRewrap(), await store.countKeyUse()],
  };
}

const open = (location: EstateLocation) =>
  location.kind === 'sqlite' ? openSqliteStore(location) : openMongoStore(location);

describe('copying an estate', { skip: await skipWithoutMongo() }, () => {
  let mongo: TestMongo;
  let dir: TempDir;
  let count = 0;
  before(async () => {
    mongo = await startTestMongo();
  });
  after(() => mongo?.[Symbol.asyncDispose]());
  beforeEach(async () => {
    dir = await tempDir('copy');
  });
  afterEach(() => dir[Symbol.asyncDispose]());

  const newSqliteLocation = (): EstateLocation => ({
    kind: 'sqlite',
    path: path.join(dir.path, `${count++}.db`),
  });
  const newMongoLocation = () => {
    const { url, user, password } = mongo;
    return {
      kind: 'mongodb',
      url,
      user,
      password,
      database: mongo.freshDatabase(),
      selectTimeoutMs: 30_000,
    } as const;
  };

  async function createSeededEstate(location: EstateLocation): Promise<EstateLocation> {
    await using store = await open(location);
    await seedEstate(store);
    return location;
  }

  test('a copy from SQLite to MongoDB and back preserves everything and remains usable', async () => {
    const first = await createSeededEstate(newSqliteLocation());
    const second = newMongoLocation();
    const third = newSqliteLocation();
    const toMongoReport = await copyStore(first, second);
    const toSqliteReport = await copyStore(second, third);
    assert.deepEqual(toSqliteReport.tables, toMongoReport.tables);
    assert.equal(toMongoReport.tables.pillars.rows, VALUES.length + 6);
    await using original = await open(first);
    const before = await dump(original);
    for (const location of [second, third]) {
      await using copy = await open(location);
      assert.deepEqual(await dump(copy), before);
      await assertRefused(write(copy, createPillar('gone')), 'conflict', /pid was used before/u);
      const { clock } = await write(copy, createPillar('new'));
      assert.ok(
        clock.tick > toMongoReport.from.tick + 1_000_000 &&
          clock.incarnation !== toMongoReport.from.incarnation,
      );
      const repeatedRequest = { ...SAVED_RESPONSE, response: null, expiresAtMs: Date.now() + 1000 };
      const replay = await copy.write({
        mutations: [createPillar('x')],
        events: [],
        by: 'a',
        atMs: 1,
        idempotency: repeatedRequest,
      });
      assert.deepEqual(replay.replayed && replay.response, SAVED_RESPONSE.response);
      const lease = await copy.acquireLease('relay', 'r2', 1000);
      assert.equal(lease?.fence, 2, 'held by nobody, its fence higher');
    }
  });

  test('copies and snapshots remember the hosts of a master that has reported', async () => {
    const first = await createSeededEstate(newSqliteLocation());
    {
      await using store = await open(first);
      const { clock } = await write(store, createPillar('new'));
      await store.recordMinionEvidence({ clock, nowMs: 7, status: { master: 'm1', host: 'salt' } });
    }
    const second = newMongoLocation();
    await copyStore(first, second);
    const file = path.join(dir.path, 'snapshot.db');
    const { to } = await snapshotStore(second, file);
    await using copy = await openSqliteStore({ path: file });
    const [report] = await copy.getMasterReports(to.incarnation, ['m1']);
    assert.deepEqual(parseMasterHosts(report).hosts, [{ host: 'salt', atMs: 7, isRestored: true }]);
  });

  test('refuses to copy over an existing estate', async () => {
    const source = await createSeededEstate(newSqliteLocation());
    for (const location of [
      await createSeededEstate(newSqliteLocation()),
      await createSeededEstate(newMongoLocation()),
    ]) {
      await assertRefused(copyStore(source, location), 'conflict', /already holds an estate/u);
      await using store = await open(location);
      assert.equal(
        (await store.listPillars({ tgtTypes: ['root'] }, FULL_PAGE)).rows.length,
        VALUES.length + 5,
      );
    }
    for (const location of [newSqliteLocation(), newMongoLocation()]) {
      await (await open(location))[Symbol.asyncDispose]();
      assert.ok(await copyStore(source, location), 'an estate nothing was ever written to counts as empty');
    }
    await assertRefused(copyStore(newSqliteLocation(), newMongoLocation()), 'unavailable', /does not exist/u);
    await assertRefused(
      copyStore(newMongoLocation(), newSqliteLocation()),
      'unavailable',
      /holds no estate yet/u,
    );
  });

  for (const kind of ['sqlite', 'mongodb'] as const) {
    test(`a snapshot of ${kind} ignores later writes, and takes published events back into its outbox`, async () => {
      const source = await createSeededEstate(kind === 'sqlite' ? newSqliteLocation() : newMongoLocation());
      await using store = await open(source);
      const before = await dump(store);
      const rows = await store.readOutbox(500);
      const published = rows.slice(0, 2);
      const lease = (await store.acquireLease('other-relay', 'r', 60_000)) ?? assert.fail();
      await store.dropOutbox(published[0] ?? assert.fail(), lease);
      const file = path.join(dir.path, `${count++}.db`);
      await snapshotStore(source, file, async () => {
        await write(store, createPillar('late'));
        return published;
      });
      await using copy = await openSqliteStore({ path: file });
      assert.deepEqual(await copy.readOutbox(500), rows);
      assert.deepEqual(await dump(copy), before);
    });
  }

  test('a snapshot no longer needs MongoDB once the slow part of the copy begins', async () => {
    const source = newMongoLocation();
    await createSeededEstate(source);
    const auth =
      source.user === undefined ? {} : { auth: { username: source.user, password: source.password ?? '' } };
    await using client = new MongoClient(source.url, auth);
    const { tables } = await copyStore(source, newSqliteLocation());
    const report = await snapshotStore(source, path.join(dir.path, `${count++}.db`), async () => {
      await client.db(source.database).setProfilingLevel('all');
      return [];
    });
    const reads = client.db(source.database).collection('system.profile');
    assert.equal(await reads.countDocuments({ op: { $in: ['query', 'getmore'] } }), 0);
    assert.deepEqual(report.tables, tables);
  });

  test('a download that runs out of space or time says what to do', { skip: withoutMongod }, async (t) => {
    await using servers = await startReplicaSet({ members: 1 });
    const source = {
      kind: 'mongodb',
      url: servers.url,
      database: 'estate',
      selectTimeoutMs: 30_000,
    } as const;
    await createSeededEstate(source);
    const download = () => snapshotStore(source, path.join(dir.path, `${count++}.db`));
    await using file = await openFile(import.meta.filename);
    const append = t.mock.method(Object.getPrototypeOf(file), 'appendFile');
    append.mock.mockImplementationOnce(() =>
      Promise.reject(Object.assign(new Error('no space left on device'), { code: 'ENOSPC' })),
    );
    await assertRefused(download(), 'unavailable', /not enough space in \/.*twice the size of the estate/u);

    await using store = await open(source);
    await using client = new MongoClient(servers.url);
    await client.db('admin').command({ setParameter: 1, minSnapshotHistoryWindowInSeconds: 0 });
    append.mock.mockImplementation(() => write(store, createPillar(`late${count++}`)));
    await assertRefused(download(), 'unavailable', /raise MongoDB's minSnapshotHistoryWindowInSeconds/u);
  });

  for (const kind of ['sqlite', 'mongodb'] as const) {
    test(`a write to ${kind} during the copy makes it fail, and leaves no estate`, async (t) => {
      const source = await createSeededEstate(kind === 'sqlite' ? newSqliteLocation() : newMongoLocation());
      await using store = await open(source);
      runDuringCopy(t, 'collections', () => write(store, createPillar('late')));
      const target = kind === 'sqlite' ? newMongoLocation() : newSqliteLocation();
      await assertRefused(copyStore(source, target), 'conflict', /changed during the copy/u);
      assert.ok(await copyStore(source, target), 'and may be done again');
      await using copy = await open(target);
      assert.deepEqual(await dump(copy), await dump(store));
    });
  }

  for (const kind of ['sqlite', 'mongodb'] as const) {
    test(`detects changes to ${kind} that make no tick: a value rewrapped after the comparison, or a closed key`, async (t) => {
      const source = await createSeededEstate(kind === 'sqlite' ? newSqliteLocation() : newMongoLocation());
      await using store = await open(source);
      runDuringCopy(t, 'versions', () => store.writeRewrap({ ...REWRAP, rewrapped: 4 }));
      const target = kind === 'sqlite' ? newMongoLocation() : newSqliteLocation();
      await assertRefused(copyStore(source, target), 'conflict', /changed during the copy/u);
      runDuringCopy(t, 'versions', () => store.closeKids(['k1', 'k3']));
      await assertRefused(copyStore(source, target), 'conflict', /changed during the copy/u);
      assert.ok(await copyStore(source, target));
      await using copy = await open(target);
      assert.deepEqual(await copy.readClosedKids(), ['k1', 'k3']);
      const lateMutation = createPillar('late', '{"$enc":{"kid":"k1"}}', { isSecret: true });
      await assertRefused(write(copy, lateMutation), 'conflict', /which is barred/u);
    });
  }

  test('does not finish a copy that differs from its source', async (t) => {
    const source = await createSeededEstate(newSqliteLocation());
    const target = newMongoLocation();
    const auth =
      target.user === undefined ? {} : { auth: { username: target.user, password: target.password ?? '' } };
    await using client = new MongoClient(target.url, auth);
    const pillars = client.db(target.database).collection('pillars');
    runDuringCopy(t, 'versions', () => pillars.updateOne({ pid: 'p3' }, { $set: { value: 1 } }));
    const copying = copyStore(source, target);
    await assertRefused(copying, 'conflict', /the copy differs from the original in the table pillars/u);
    await assertRefused(open(target), 'misconfigured', /did not finish/u);
  });

  test('an interrupted copy is not an estate, and restarts from scratch', async (t) => {
    const source = await createSeededEstate(newSqliteLocation());
    const display = attachProgressDisplay({
      setText(text) {
        if (text?.startsWith('versions')) throw new Error('cut short');
      },
      setPaused() {},
    });
    t.after(() => display[Symbol.dispose]());
    const target = newMongoLocation();
    await assert.rejects(copyStore(source, target), /cut short/u);
    await assertRefused(open(target), 'misconfigured', /did not finish/u);
    const file = newSqliteLocation();
    await assert.rejects(copyStore(source, file), /cut short/u);
    display[Symbol.dispose]();
    for (const location of [target, file]) {
      assert.ok(await copyStore(source, location));
      await using store = await open(location);
      assert.equal((await store.listCollections()).length, 3);
    }
  });

  test('a store that was opened on the empty database cannot write during a copy', async (t) => {
    const source = await createSeededEstate(newSqliteLocation());
    const target = newMongoLocation();
    await using earlyStore = await openMongoStore(target);
    let outcome: unknown;
    runDuringCopy(t, 'versions', async () => {
      outcome = await write(earlyStore, createPillar('x')).catch((error: { code: string }) => error.code);
    });
    await copyStore(source, target);
    assert.equal(outcome, 'unavailable');
    assert.ok((await write(earlyStore, createPillar('y'))).clock.tick > 1_000_000);
  });
});
