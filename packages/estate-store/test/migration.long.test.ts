import assert from 'node:assert/strict';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { after, describe, test } from 'node:test';
import * as h from '@colonnade/test-support/estate-store/harness';
import { skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import { tempDir } from '@colonnade/test-support/temp';
import { fromPlain, valuesEqual } from '@colonnade/value';
import { Long, MongoClient } from 'mongodb';
import {
  copyStore,
  createEstateDateStore,
  createExpectedServiceStore,
  createExtendedTokenCheck,
  type EstateLocation,
  needsMigration,
  openEstateReader,
  openEstateStore,
  parseProposedWrite,
  RANKED_SINCE_KEY,
  readRankInputs,
  readStoreInstallationId,
  serializeProposedWrite,
  snapshotStore,
} from '../src/index.ts';
import { fakeSealedValue } from './adapter-suite/key-use.ts';

// The rows below are what 0.7.0 stores.
const MARK = '{"storeId":"s","installation":"ours"}';
const TRACEPARENT = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;
const WANTS = { events: ['pillar.*'], webhook: 'https://cmdb.example/events#top' };
const SUBSCRIBER = { id: 'one', wants: WANTS, team: 'web', rotation: { salt: '5a17', previous: [] } };
const SALTED_URL = `${WANTS.webhook}#5a17`;
const SUBSCRIPTION = JSON.stringify({
  ...SUBSCRIBER,
  wants: {
    events: ['pillar.created'],
    scope: { tgt_types: ['root'], collections: ['none'] },
    webhook: SALTED_URL,
  },
  teamWants: { ...WANTS, webhook: SALTED_URL },
});
const EVENT_DATA = JSON.stringify({ name: 'a', traceparent: `01${TRACEPARENT.slice(2)}-a-b=1` });
const DELETION = { kind: 'pillar.delete', pid: 'p1', expectTick: 1 };
const PROPOSAL = JSON.stringify({
  mutations: [{ ...DELETION, pid: 'deferred-steps' }, DELETION],
  events: [],
});
const WEB = { id: 'web', kind: 'collection' };
const TEAM = { name: 'web', collections: ['web'], minions: [], trusts: [] };
const REPOSITORIES = [
  { id: 'a', owns: [WEB], ticks: { asOf: 9, scopes: [{ ...WEB, since: 3 }] }, team: null },
  { id: 'b-outdated', owns: [WEB], ticks: { asOf: 4, scopes: [] }, team: TEAM },
  { id: 'c-without-ticks', owns: [WEB], ticks: null, team: null },
  { id: 'd-team', owns: [], ticks: { asOf: 9, scopes: [] }, team: TEAM },
];
const LEASES = [
  ['last-date', 'a date', 1],
  ['expect-hook-runner', 'health', Date.now() + 1e12],
  ['expect-tls-rotator', 'health', 0],
] as const;
/** The highest schema that 0.7.0 opens. */
const OPENED_BEFORE = { sqlite: 13, mongodb: 10 };

type Kind = EstateLocation['kind'];

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const dir = resources.use(await tempDir('migration'));
const skip = await skipWithoutMongo();
const mongo = skip ? undefined : resources.use(await startTestMongo());
const { url = '', user, password } = mongo ?? {};
const auth = user === undefined ? {} : { auth: { username: user, password: password ?? '' } };
const client = mongo && resources.use(new MongoClient(url, auth));
let fileCount = 0;

const newFile = () => ({ kind: 'sqlite', path: path.join(dir.path, `${fileCount++}.db`) }) as const;
const newDatabase = () =>
  ({
    kind: 'mongodb',
    url,
    user,
    password,
    database: mongo?.freshDatabase() ?? '',
    selectTimeoutMs: 60_000,
    operationTimeoutMs: 60_000,
    writeTimeoutMs: 60_000,
  }) as const;
const newLocation = (kind: Kind): EstateLocation => (kind === 'sqlite' ? newFile() : newDatabase());
const getCollection = (database: string, name: string) =>
  (client ?? assert.fail())
    .db(database)
    .collection<{ _id?: string; [field: string]: unknown }>(`colonnade_${name}`);

async function createOldEstate<L extends EstateLocation>(location: L, hasReviews: boolean): Promise<L> {
  {
    await using store = await openEstateStore(location);
    await store.write(h.batch([h.putMaster('m1'), h.createPillar('p1')]));
  }
  if (location.kind === 'sqlite') fillOldFile(location.path, hasReviews ? 12 : 10);
  else await fillOldDatabase(location.database, hasReviews ? 9 : 7);
  return location;
}

function fillOldFile(file: string, schema: number): void {
  using db = new DatabaseSync(file);
  db.exec(
    `DROP TABLE metadata; DROP TABLE secret_uses; DROP TABLE kept_places; ALTER TABLE outbox DROP COLUMN trace; UPDATE meta SET schema_version = ${schema}`,
  );
  db.exec('ALTER TABLE repositories DROP COLUMN hidden_pids');
  db.prepare("INSERT INTO notes VALUES ('installation', ?, 0)").run(MARK);
  for (const lease of LEASES) db.prepare('INSERT INTO leases VALUES (?, ?, 1, ?)').run(...lease);
  db.prepare("INSERT INTO services VALUES ('cmdb', '[]', '[]', 1, ?, NULL)").run(SUBSCRIPTION);
  db.prepare("INSERT INTO outbox VALUES (1, 0, 1, 't', 's', ?)").run(EVENT_DATA);
  db.prepare("INSERT INTO proposed VALUES ('x', ?, 1)").run(PROPOSAL);
  const sql = "INSERT INTO repositories VALUES (?, 'ada', ?, '[]', 9, NULL, NULL, NULL, 9, ?, ?)";
  for (const { id, owns, team, ticks } of REPOSITORIES)
    db.prepare(sql).run(id, ...[owns, team, ticks].map((field) => field && JSON.stringify(field)));
}

async function fillOldDatabase(database: string, schema: number): Promise<void> {
  const insert = (name: string, document: object) =>
    getCollection(database, name).insertOne({ tick: Long.ONE, ...document });
  await getCollection(database, 'kept_places').drop();
  await insert('notes', { _id: 'installation', reason: MARK });
  for (const [_id, holder, ms] of LEASES)
    await insert('leases', { _id, holder, fence: 1, expires_at: new Date(ms) });
  await insert('services', { _id: 'cmdb', types: '[]', enrolment_ids: [], subscription: SUBSCRIPTION });
  await insert('outbox', { index: 0, time: new Date(1), type: 't', subject: 's', data: EVENT_DATA });
  await insert('proposed', { _id: 'x', content: PROPOSAL });
  for (const { id, owns, team, ticks } of REPOSITORIES) {
    const optional = { ...(team && { team }), ...(ticks && { scope_ticks: ticks }) };
    await insert('repositories', {
      _id: id,
      owner: 'ada',
      owns,
      trusts: [],
      owns_since: Long.fromNumber(9),
      ...optional,
    });
  }
  const change = { $set: { schema_version: schema } };
  await getCollection(database, 'meta').updateOne({ _id: 'clock' }, change, {
    writeConcern: { w: 'majority' },
  });
}

async function readSchema(location: EstateLocation): Promise<number> {
  if (location.kind === 'mongodb')
    return Number((await getCollection(location.database, 'meta').findOne({ _id: 'clock' }))?.schema_version);
  using db = new DatabaseSync(location.path, { readOnly: true });
  return Number(db.prepare('SELECT schema_version FROM meta').get()?.schema_version);
}

async function assertMigratesWhole(location: EstateLocation, { isCopy = false } = {}): Promise<void> {
  await using store = await openEstateStore(location);
  assert.ok((await readSchema(location)) > OPENED_BEFORE[location.kind]);
  assert.equal(await store.readInstallationMark(), MARK);
  assert.equal(await createEstateDateStore(store).read(), isCopy ? undefined : 'a date');
  const expected = createExpectedServiceStore(store);
  assert.deepEqual([await expected.has('hook-runner'), await expected.has('tls-rotator')], [!isCopy, false]);
  assert.deepEqual(JSON.parse((await store.getService('cmdb'))?.subscription ?? ''), SUBSCRIBER);
  assert.deepEqual(
    (await store.readOutbox(5)).map(({ data, trace }) => [JSON.stringify(data), trace]),
    [['{"name":"a"}', { traceparent: TRACEPARENT, tracestate: 'a-b=1' }]],
  );
  assert.deepEqual(
    (await store.listRepositories()).map(({ scopeTicks, team }) => [
      scopeTicks.map(({ since }) => since),
      team?.name,
    ]),
    [
      [[3], undefined],
      [[9], undefined],
      [[9], undefined],
      [[], 'web'],
    ],
  );
  assert.equal(await store.getProposalContent('x'), PROPOSAL, 'approvals are bound to this text');
  assert.deepEqual(parseProposedWrite(PROPOSAL).mutations, [DELETION]);
}

for (const kind of ['sqlite', 'mongodb'] as const) {
  for (const hasReviews of [false, true]) {
    describe(`an estate of 0.7.0 in ${kind}, ${hasReviews ? 'with' : 'without'} reviews`, {
      skip: kind === 'mongodb' && skip,
    }, () => {
      const getOldSchema = (of: Kind) => OPENED_BEFORE[of] - (hasReviews ? 1 : 3);

      test('migrates whole, while one reader serves from it throughout', async () => {
        const location = newLocation(kind);
        assert.equal(await needsMigration(location), false);
        await createOldEstate(location, hasReviews);
        await using reader = await openEstateReader(location);
        const query = { since: undefined, scopes: ['base'], collections: true, masters: ['m1'], minions: [] };
        const { isUnmigrated, ...before } = await reader.snapshot(query);
        assert.equal(isUnmigrated, true);
        assert.equal(before.scopes.get('base')?.length, 1);
        assert.deepEqual(
          [await needsMigration(location), await readStoreInstallationId(location)],
          [true, 'ours'],
        );
        assert.equal(await readSchema(location), getOldSchema(kind));
        await assertMigratesWhole(location);
        assert.deepEqual(await reader.snapshot(query), before);
        assert.deepEqual(
          [await needsMigration(location), await readStoreInstallationId(location)],
          [false, 'ours'],
        );
        const copy = newLocation(kind);
        await copyStore(location, copy);
        assert.equal(await needsMigration(copy), false);
        await assertMigratesWhole(copy, { isCopy: true });
      });

      test('keeps its format in a backup and in the restored store, and is never migrated by a copy', async () => {
        const location = await createOldEstate(newLocation(kind), hasReviews);
        const backup = newFile();
        await snapshotStore(location, backup.path);
        {
          using db = new DatabaseSync(backup.path, { readOnly: true });
          assert.equal(db.prepare('SELECT subscription FROM services').get()?.subscription, SUBSCRIPTION);
          assert.equal(Object.keys(db.prepare('SELECT * FROM outbox').get() ?? {}).length, 6);
        }
        await assert.rejects(copyStore(backup, location), { code: 'conflict', message: /already holds/u });
        const restored = newLocation(kind);
        await copyStore(backup, restored);
        for (const each of [location, backup, restored])
          assert.equal(await readSchema(each), getOldSchema(each.kind));
        await assertMigratesWhole(restored, { isCopy: true });
      });
    });
  }
}

for (const kind of ['sqlite', 'mongodb'] as const)
  test(`in ${kind}, a master's inventories learn which grains it sends`, {
    skip: kind === 'mongodb' && skip,
  }, async () => {
    const fromMaster = (grains: Record<string, string>) => ({
      agent_type: 'salt',
      os: {},
      ips: [],
      roles: [],
      properties: { grains },
    });
    const inventories = [
      // The report no longer lists `site`.
      ['east', 'full', fromMaster({ os: 'Debian', site: 'dmz', rack: '4' }), ['zone']],
      ['east', 'bare', fromMaster({}), ['rack', 'zone']],
      ['east', 'cmdb', { properties: { grains: { owner: 'ann' } } }, undefined],
      ['west', 'stale', fromMaster({ site: 'dmz' }), ['row']],
      ['west', 'full', fromMaster({ row: '2' }), undefined],
      ['west', 'bare', fromMaster({}), ['row']],
    ] as const;
    const location = newLocation(kind);
    {
      await using store = await openEstateStore(location);
      const { clock } = await store.write(h.batch([h.putMaster('east'), h.putMaster('west')]));
      for (const [master, id, facts] of inventories) {
        const record = { master, id, facts: fromPlain(facts) };
        const atMs = Date.now() - (id === 'stale' ? 7 * 86_400_000 : 0);
        await store.write(h.batch([{ kind: 'inventory.put', expect: 'absent', record }], [], { atMs }));
      }
      const setup = { module_version: '0.7.0', inventory_grains: ['rack', 'zone'], findings: [] };
      const status = { master: 'east', host: 'a', setup };
      await store.recordMinionEvidence({ clock, nowMs: 1, outcomes: [], status });
    }
    if (location.kind === 'sqlite') fillOldFile(location.path, 10);
    else await fillOldDatabase(location.database, 7);
    await using store = await openEstateStore(location);
    for (const [master, id, facts, absent] of inventories) {
      const expected = fromPlain({ ...facts, ...(absent && { absent_grains: absent }) });
      assert.ok(valuesEqual((await store.getInventory(master, id))?.facts ?? null, expected), id);
    }
  });

for (const kind of ['sqlite', 'mongodb'] as const)
  test(`in ${kind}, a new secret erases what a closed proposal has kept, after the migration and in a copy`, {
    skip: kind === 'mongodb' && skip,
  }, async () => {
    const location = newLocation(kind);
    const names = ['a', 'b', 'c', 'd'];
    {
      await using store = await openEstateStore(location);
      for (const id of names) {
        const record = { id, state: 'closed', pids: [], about: '{}' } as const;
        const content = serializeProposedWrite({ mutations: [h.createPillar(id, { name: id })], events: [] });
        await h.writeTick(store, { kind: 'proposal.put', expect: 'absent', record, content });
      }
    }
    if (location.kind === 'sqlite') fillOldFile(location.path, 12);
    else await fillOldDatabase(location.database, 9);
    const assertErasesTwo = async (estate: EstateLocation) => {
      await using store = await openEstateStore(estate);
      for (const name of names.slice(0, 2)) {
        const secret = { name, value: fakeSealedValue('k1', 'w'), isSecret: true };
        await h.writeTick(store, h.createPillar(`secret-${name}`, secret));
        names.shift();
        assert.deepEqual(await store.listProposalIdsWithContent('x'), names);
      }
    };
    await assertErasesTwo(location);
    const copy = newLocation(kind);
    await copyStore(location, copy);
    await assertErasesTwo(copy);
  });

test('an interrupted migration of MongoDB can be run again', { skip }, async () => {
  const location = await createOldEstate(newDatabase(), true);
  const db = (client ?? assert.fail()).db(location.database);
  await using reader = await openEstateReader(location);
  // A validator that nothing passes stops the migration at its first write to that collection.
  for (const name of ['services', 'repositories', 'outbox']) {
    await db.command({ collMod: `colonnade_${name}`, validator: { never: true } });
    await assert.rejects(openEstateStore(location), name);
    await db.command({ collMod: `colonnade_${name}`, validator: {} });
    assert.ok((await readSchema(location)) > OPENED_BEFORE.mongodb, '0.7.0 is locked out before data moves');
    assert.equal(await needsMigration(location), true);
    assert.equal((await reader.listMasters()).length, 1);
    await assert.rejects(snapshotStore(location, newFile().path), { code: 'unavailable' });
  }
  await assertMigratesWhole(location);
});

for (const kind of ['sqlite', 'mongodb'] as const)
  test(`in ${kind}, the migration extends a master's token that is in use, and a copy keeps that`, {
    skip: kind === 'mongodb' && skip,
  }, async () => {
    const location = newLocation(kind);
    const tokenIds = ['replaced', 'current'];
    const expiresAtMs = Date.now() + 60_000;
    {
      await using store = await openEstateStore(location);
      const record = { id: 'm1', envs: [], tokenIds, onUnknownMinion: 'register' } as const;
      const { clock } = await store.write(h.batch([{ kind: 'master.put', expect: 'absent', record }]));
      const note = { master: 'm1', kind: 'token', expiresAtMs } as const;
      const credentials = tokenIds.map((id, index) => ({ ...note, id, usedAtMs: Date.now() - 1000 + index }));
      await store.recordMinionEvidence({ clock, nowMs: Date.now(), credentials });
    }
    if (location.kind === 'sqlite') fillOldFile(location.path, 10);
    else await fillOldDatabase(location.database, 7);
    await (await openEstateStore(location))[Symbol.asyncDispose]();
    const copy = newLocation(kind);
    await copyStore(location, copy);
    await using reader = await openEstateReader(copy);
    const isExtended = createExtendedTokenCheck(reader);
    assert.deepEqual(await Promise.all(tokenIds.map((id) => isExtended(id, expiresAtMs))), [false, true]);
  });

for (const kind of ['sqlite', 'mongodb'] as const)
  test(`in ${kind}, the records that rank are readable before the migration, whose clock a copy keeps`, {
    skip: kind === 'mongodb' && skip,
  }, async () => {
    const location = newLocation(kind);
    {
      await using store = await openEstateStore(location);
      await store.write(h.batch([h.putMaster('m1'), h.putCollection('m1.secrets'), h.putCollection('db')]));
      await store.write(h.batch([h.putMinion('m1', 'db-1', ['m1.secrets', 'db']), h.createPillar('p1')]));
      assert.equal(await store.readMetadata(RANKED_SINCE_KEY), undefined);
    }
    if (location.kind === 'sqlite') fillOldFile(location.path, 10);
    else await fillOldDatabase(location.database, 7);
    const { masters, minions, pillars } = await readRankInputs(location);
    assert.deepEqual([masters[0]?.envs, minions[0]?.collections], [['prod'], ['m1.secrets', 'db']]);
    assert.equal(await needsMigration(location), true);
    {
      await using store = await openEstateStore(location);
      assert.deepEqual(pillars, [await store.getPillar('p1')]);
    }
    const copy = newLocation(kind);
    await copyStore(location, copy);
    await using store = await openEstateStore(copy);
    assert.equal(await store.readMetadata(RANKED_SINCE_KEY), '2');
  });
