import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, test } from 'node:test';
import type { ErrorCode } from '@colonnade/contracts';
import { openMongoStore } from '@colonnade/estate-store';
import { adoptPillarDocuments, planAdoption } from '@colonnade/estate-store/adopt';
import { skipWithoutMongo, startTestMongo, type TestMongo } from '@colonnade/test-support/mongo';
import { parseValue } from '@colonnade/value';
import { Collection, type Db, type Document, Long, MongoClient, ObjectId } from 'mongodb';

const assertRefused = (promise: Promise<unknown>, code: ErrorCode, message: RegExp) =>
  assert.rejects(promise, (error: { code?: unknown; message: string }) => {
    assert.equal(error.code, code, error.message);
    assert.match(error.message, message);
    return true;
  });

const rootDocument = (name: string, value: unknown = 1, overrides: object = {}): Document => ({
  tgt_type: 'root',
  tgt_id: 'root',
  name,
  pillarenv: 'base',
  value,
  is_secret: false,
  created_by: 'eve',
  ...overrides,
});

const $enc = {
  v: 1,
  alg: 'A256GCM',
  kid: 'core-kek-v1',
  nonce_b64: 'A'.repeat(16),
  ct_b64: `${'A'.repeat(22)}==`,
  dek_wrap_alg: 'A256GCM',
  dek_wrap_nonce_b64: 'A'.repeat(16),
  dek_wrapped_b64: 'A'.repeat(64),
};

const web1 = { tgt_type: 'minion', tgt_id: 'web1', pillarenv: 'minion_id:web1;master:m1' };
const inC1 = { tgt_type: 'collection', tgt_id: 'c1', pillarenv: 'collection:c1;user:ada' };

const VALID_DOCUMENTS = [
  rootDocument('a', 1, { extra: 'of theirs' }),
  rootDocument('b', { f: 1.5, list: [1, 'x', null] }),
  rootDocument('secret', { $enc }, { is_secret: true }),
  rootDocument('m', 'x', web1),
  rootDocument('c', 'x', inC1),
  rootDocument('other root', 'x', { tgt_id: 'global' }),
];

const INVALID_DOCUMENTS = [
  rootDocument('date', new Date()),
  rootDocument('open', 'plain', { is_secret: true }),
  rootDocument('', 1),
];

const baseQuery = { since: undefined, collections: false, masters: [], minions: [] };

describe("adopting another program's collection", { skip: await skipWithoutMongo() }, () => {
  let mongo: TestMongo;
  let client: MongoClient;
  let db: Db;
  let options: {
    url: string;
    user?: string;
    password?: string;
    database: string;
    by: string;
    selectTimeoutMs: number;
  };

  before(async () => {
    mongo = await startTestMongo();
    const { url, user, password } = mongo;
    client = new MongoClient(
      url,
      user === undefined ? {} : { auth: { username: user, password: password ?? '' } },
    );
  });
  after(async () => {
    await client?.close();
    await mongo?.[Symbol.asyncDispose]();
  });
  beforeEach(() => {
    const { url, user, password } = mongo;
    const account = user === undefined || password === undefined ? {} : { user, password };
    options = { url, ...account, database: mongo.freshDatabase(), by: 'adopter', selectTimeoutMs: 30_000 };
    db = client.db(options.database);
  });

  async function dump(): Promise<unknown> {
    const names = (await db.listCollections().toArray()).map(({ name }) => name).sort();
    const dumps = names.map(async (name) => {
      const collection = db.collection(name);
      return [name, await collection.find({}).sort({ _id: 1 }).toArray(), await collection.indexes()];
    });
    return await Promise.all(dumps);
  }

  const insert = (documents: readonly Document[], name = 'pillars') =>
    db.collection(name).insertMany(documents.map((document) => ({ ...document })));

  test('a plan reports what fits, what does not and what is missing, and changes nothing', async () => {
    const { insertedIds } = await insert([...VALID_DOCUMENTS, ...INVALID_DOCUMENTS]);
    const before = await dump();
    const commands = new Set<string>();
    const plan = await planAdoption({
      ...options,
      onCommand: ({ commandName }) => void commands.add(commandName),
    });
    assert.deepEqual(await dump(), before);
    for (const name of commands) assert.match(name, /^(?:hello|listCollections|find|getMore|endSessions)$/u);
    const { confirm, ...told } = plan;
    assert.match(confirm, /^[0-9a-f]{64}$/u);
    assert.deepEqual(told, {
      inPlace: true,
      documents: 9,
      adopted: 0,
      fits: 6,
      otherRoots: 1,
      kids: { 'core-kek-v1': 1 },
      misfits: {
        ofSaltBox: 0,
        count: 3,
        reasons: { value_type: 1, not_sealed: 1, name: 1 },
        first: [
          { id: String(insertedIds[6]), misfits: ['value_type'] },
          { id: String(insertedIds[7]), misfits: ['not_sealed'] },
          { id: String(insertedIds[8]), misfits: ['name'] },
        ],
      },
      missing: { masters: ['m1'], minions: ['m1/web1'], collections: [{ id: 'c1', owner: 'ada' }] },
    });
    await assertRefused(
      adoptPillarDocuments({ ...options, confirm }),
      'conflict',
      /3 documents do not fit: correct or remove them/u,
    );
    await assertRefused(
      adoptPillarDocuments({ ...options, confirm, leaveOut: true }),
      'conflict',
      /do not fit/u,
    );
    assert.deepEqual(await dump(), before);
  });

  test('documents adopted in place keep all their fields and become pillars with a history', async () => {
    const { insertedIds } = await insert(VALID_DOCUMENTS);
    const before = await db.collection('pillars').find({}).sort({ _id: 1 }).toArray();
    const { confirm } = await planAdoption(options);
    assert.deepEqual(await adoptPillarDocuments({ ...options, confirm }), { adopted: 6, leftOut: 0 });
    const currentDocuments = await db.collection('pillars').find({}).sort({ _id: 1 }).toArray();
    for (const [i, document] of currentDocuments.entries()) {
      const { pid, tick, updated_by, created_at, updated_at, of_master, kid, ...theirs } = document;
      assert.deepEqual(theirs, before[i]);
      assert.equal(kid, theirs.value?.$enc?.kid);
      assert.equal(of_master, theirs.tgt_type === 'minion' ? 'm1' : undefined);
      assert.equal(pid, String(before[i]?._id));
      assert.ok(created_at instanceof Date && updated_at instanceof Date && updated_by === 'eve' && tick > 0);
    }
    await using store = await openMongoStore(options);
    const pid = String(insertedIds[2]);
    const secret = await store.getPillar(pid);
    assert.deepEqual(secret?.value, parseValue(JSON.stringify({ $enc })));
    assert.deepEqual(await store.listVersions(pid), [{ ...secret, op: 'create', purged: false }]);
    assert.deepEqual((await store.getMinion('m1', 'web1'))?.registeredBy, 'adopter');
    assert.equal((await store.getCollection('c1'))?.owner, 'ada');
    const snapshot = await store.snapshot({ ...baseQuery, scopes: ['base', web1.pillarenv, inC1.pillarenv] });
    assert.deepEqual(
      [...snapshot.scopes.values()].map((rows) => rows.length),
      [4, 1, 1],
    );
    const update = {
      kind: 'pillar.update',
      pid,
      value: 2n,
      isSecret: false,
      expectTick: secret?.tick,
    } as const;
    await store.write({ mutations: [update], events: [], by: 'ada', atMs: 1 });
    assert.equal((await store.listVersions(pid)).length, 2);
  });

  test("a new plan adopts another program's later writes into the running estate", async () => {
    await insert(VALID_DOCUMENTS);
    await adoptPillarDocuments({ ...options, ...(await planAdoption(options)) });
    await using store = await openMongoStore(options);
    const { clock } = await store.snapshot({ ...baseQuery, scopes: [] });
    await insert([rootDocument('later', 'y')]);
    const plan = await planAdoption(options);
    assert.deepEqual([plan.adopted, plan.fits, plan.missing.masters], [6, 1, []]);
    assert.deepEqual(await adoptPillarDocuments({ ...options, confirm: plan.confirm }), {
      adopted: 1,
      leftOut: 0,
    });
    const snapshot = await store.snapshot({ ...baseQuery, since: clock, scopes: ['base'] });
    assert.deepEqual(snapshot.changed, ['scope:base']);
    assert.equal(snapshot.scopes.get('base')?.length, 5);
    assert.equal((await planAdoption(options)).fits, 0);
  });

  test('an estate with a protection is refused, because no guard would see the writes', async () => {
    await insert(VALID_DOCUMENTS);
    await adoptPillarDocuments({ ...options, ...(await planAdoption(options)) });
    await using store = await openMongoStore(options);
    const record = { id: 'all', approvers: ['lead'], approvals: 1, trusted: [], onCall: [], tokens: [] };
    await store.write({
      mutations: [{ kind: 'protection.put', expect: 'absent', record }],
      events: [],
      by: 'ada',
      atMs: 1,
    });
    await insert([rootDocument('later', 'y')]);
    const { confirm } = await planAdoption(options);
    const before = await dump();
    await assertRefused(
      adoptPillarDocuments({ ...options, confirm }),
      'conflict',
      /has protections.*adopt with --from/u,
    );
    assert.deepEqual(await dump(), before);
  });

  test('adopts only what was confirmed', async () => {
    await insert(VALID_DOCUMENTS);
    const { confirm } = await planAdoption(options);
    await db.collection('pillars').updateOne({ name: 'a' }, { $set: { value: 2 } });
    const before = await dump();
    await assertRefused(
      adoptPillarDocuments({ ...options, confirm }),
      'conflict',
      /changed since the plan was confirmed/u,
    );
    await assertRefused(
      adoptPillarDocuments({ ...options, confirm: '' }),
      'conflict',
      /changed since the plan was confirmed/u,
    );
    assert.deepEqual(await dump(), before);
  });

  test('adopts a collection with other field names into a separate estate, leaving out what does not fit', async () => {
    const renamed = [...VALID_DOCUMENTS, ...INVALID_DOCUMENTS].map(({ value, is_secret, ...rest }) => ({
      ...rest,
      data: value,
      secret: is_secret,
    }));
    await insert(renamed, 'their_pillars');
    const fields = { value: 'data', is_secret: 'secret' };
    const source = { source: { collection: 'their_pillars' }, fields };
    await using store = await openMongoStore(options);
    const duplicate = {
      tgtType: 'root',
      tgtId: 'root',
      pillarenv: 'base',
      name: 'a',
      pid: 'p1',
      value: 'x',
      isSecret: false,
    } as const;
    await store.write({
      mutations: [{ kind: 'pillar.create', record: duplicate }],
      events: [],
      by: 'ada',
      atMs: 1,
    });
    const before = await db.collection('their_pillars').find({}).toArray();
    const plan = await planAdoption({ ...options, ...source });
    assert.deepEqual([plan.inPlace, plan.fits, plan.misfits.reasons.taken], [false, 5, 1]);
    await assertRefused(
      adoptPillarDocuments({ ...options, ...source, confirm: plan.confirm }),
      'conflict',
      /leave them out/u,
    );
    const report = await adoptPillarDocuments({
      ...options,
      ...source,
      confirm: plan.confirm,
      leaveOut: true,
    });
    assert.deepEqual(report, { adopted: 5, leftOut: 4 });
    assert.deepEqual(await db.collection('their_pillars').find({}).toArray(), before);
    const [b] = (await store.listPillars({ tgtTypes: ['root'], name: 'b' }, { after: undefined, limit: 1 }))
      .rows;
    assert.deepEqual(b?.value, parseValue('{"f":1.5,"list":[1,"x",null]}'));
    assert.ok(ObjectId.isValid(b?.pid ?? ''));
    const secondPlan = await planAdoption({ ...options, ...source });
    assert.deepEqual(
      [secondPlan.adopted, secondPlan.fits, secondPlan.misfits.reasons.taken],
      [5, 0, 1],
      'nothing is twice',
    );
    await assertRefused(planAdoption({ ...options, fields }), 'misconfigured', /cannot be adopted in place/u);
  });

  const FOREIGN_SOURCE = { source: { collection: 'theirs' } };

  test('a document with a duplicate place or pid does not fit, and nothing is created until it is fixed', async () => {
    const duplicates = [rootDocument('a'), rootDocument('a', 2), rootDocument('b')];
    await insert(duplicates);
    const plan = await planAdoption(options);
    assert.deepEqual([plan.fits, plan.misfits.reasons], [2, { twice: 1 }]);
    const before = await dump();
    await assertRefused(
      adoptPillarDocuments({ ...options, confirm: plan.confirm }),
      'conflict',
      /1 document does not fit/u,
    );
    assert.deepEqual(await dump(), before);

    const overrides = { ...FOREIGN_SOURCE, fields: { pid: 'key' } };
    await insert(
      [...duplicates, rootDocument('c')].map((document, i) => ({ ...document, key: `k${i % 3}` })),
      'theirs',
    );
    await db.collection('pillars').drop();
    const copyPlan = await planAdoption({ ...options, ...overrides });
    assert.deepEqual([copyPlan.fits, copyPlan.misfits.reasons], [2, { twice: 2 }]);
    const report = await adoptPillarDocuments({
      ...options,
      ...overrides,
      confirm: copyPlan.confirm,
      leaveOut: true,
    });
    assert.deepEqual(report, { adopted: 2, leftOut: 2 });
  });

  test('a confirmation is valid only for the destination and the changes that were planned', async () => {
    await insert([rootDocument('m', 'x', web1)]);
    const { confirm } = await planAdoption(options);
    const otherDatabaseOptions = {
      ...options,
      database: mongo.freshDatabase(),
      source: { database: options.database },
    };
    await assertRefused(
      adoptPillarDocuments({ ...otherDatabaseOptions, confirm }),
      'conflict',
      /changed since the plan/u,
    );
    assert.deepEqual(await client.db(otherDatabaseOptions.database).listCollections().toArray(), []);

    const { confirm: copyConfirm } = await planAdoption(otherDatabaseOptions);
    await using store = await openMongoStore(otherDatabaseOptions);
    const master = { id: 'm1', envs: [], tokenIds: [], onUnknownMinion: 'register' } as const;
    const put = { kind: 'master.put', expect: 'absent', record: master } as const;
    await store.write({ mutations: [put], events: [], by: 'ada', atMs: 1 });
    await assertRefused(
      adoptPillarDocuments({ ...otherDatabaseOptions, confirm: copyConfirm }),
      'conflict',
      /changed since the plan/u,
    );
    await db.collection('pillars').updateOne({}, { $set: { updated_by: 'mallory' } });
    const currentPlan = await planAdoption(otherDatabaseOptions);
    assert.deepEqual(currentPlan.missing.masters, []);
    assert.notEqual(currentPlan.confirm, copyConfirm);
  });

  test('an interrupted adoption resumes after a new plan, and a secret under a closed key does not fit', async (t) => {
    const documents = Array.from({ length: 110 }, (_, i) => rootDocument(`n${i}`));
    await insert([...documents, rootDocument('secret', { $enc }, { is_secret: true })], 'theirs');
    const first = await planAdoption({ ...options, ...FOREIGN_SOURCE });
    // During the adoption, another writer creates a pillar that collides with one of the last documents.
    let collidingInsert: Promise<unknown> | undefined;
    const onCommand = ({ commandName, command }: { commandName: string; command: Document }) => {
      if (commandName !== 'insert' || command.insert !== 'pillars') return;
      collidingInsert ??= db
        .collection('pillars')
        .insertOne({ ...rootDocument('n109'), pid: 'p1', tick: Long.fromNumber(1) });
    };
    // Pause the adoption until the colliding pillar has been written.
    const { insertMany } = Collection.prototype;
    t.mock.method(Collection.prototype, 'insertMany', async function (this: Collection, ...args: unknown[]) {
      await collidingInsert;
      return await Reflect.apply(insertMany, this, args);
    });
    const interruptedAdoption = adoptPillarDocuments({
      ...options,
      ...FOREIGN_SOURCE,
      confirm: first.confirm,
      onCommand,
    });
    await assertRefused(interruptedAdoption, 'already_exists', /a record with this key already exists/u);
    await collidingInsert;
    await db.collection('pillars').deleteOne({ pid: 'p1' });
    await using store = await openMongoStore(options);
    await store.closeKids(['core-kek-v1']);
    const plan = await planAdoption({ ...options, ...FOREIGN_SOURCE });
    assert.deepEqual([plan.adopted, plan.fits, plan.misfits.reasons], [100, 10, { kid_closed: 1 }]);
    await store.closeKids([]);
    const { confirm } = await planAdoption({ ...options, ...FOREIGN_SOURCE });
    assert.deepEqual(await adoptPillarDocuments({ ...options, ...FOREIGN_SOURCE, confirm }), {
      adopted: 11,
      leftOut: 0,
    });
  });

  test('a missing collection is an error rather than an empty one, and creates no estate', async () => {
    for (const source of [{ collection: 'nope' }, { database: mongo.freshDatabase() }])
      await assertRefused(
        planAdoption({ ...options, source }),
        'misconfigured',
        /no such collection to adopt/u,
      );
    await assertRefused(
      adoptPillarDocuments({ ...options, confirm: '' }),
      'misconfigured',
      /no such collection to adopt/u,
    );
    assert.deepEqual(await dump(), []);
  });
});
