// Uses MongoDB servers that are set up the way a company or a provider would run them.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { apiRole, copyStore, inspectMongo, openMongoStore, openSqliteStore } from '@colonnade/estate-store';
import { programOf } from '@colonnade/service-kit/programs';
import { type Db, MongoClient } from 'mongodb';
import { makeAuthority } from '../../../test/support/certificates.ts';
import { nameDatabase, skipWithoutMongod } from '../../../test/support/mongo.ts';
import { type ReplicaSet, startReplicaSet } from '../../../test/support/replica-set.ts';
import { tempDir } from '../../../test/support/temp.ts';
import { waitFor } from '../../../test/support/wait-for.ts';
import { putMaster } from './adapter-suite/harness.ts';

const ATLAS_ERROR = 8000;
const BATCH = { mutations: [putMaster('m1')], events: [], by: 'ada', atMs: 1 };

async function dump(db: Db): Promise<unknown[]> {
  const all = (await db.collections()).sort((a, b) => a.namespace.localeCompare(b.namespace));
  return Promise.all(
    all.map(async (one) => [one.namespace, await one.indexes(), await one.find().toArray()]),
  );
}

describe('a MongoDB that someone else runs', { skip: await skipWithoutMongod() }, () => {
  const owned = new AsyncDisposableStack();
  let mongo: ReplicaSet;
  let client: MongoClient;
  let source: { kind: 'sqlite'; path: string };

  before(async () => {
    const flags = ['--setParameter', 'enableTestCommands=1'];
    mongo = owned.use(await startReplicaSet({ members: 2, hasArbiter: true, flags }));
    client = owned.use(new MongoClient(mongo.url, { appName: 'test' }));
    source = { kind: 'sqlite', path: path.join(owned.use(await tempDir('source')).path, 'estate.db') };
    await using store = await openSqliteStore(source);
    await store.write(BATCH);
  });
  after(() => owned.disposeAsync());

  const placeOf = (database = nameDatabase()) =>
    ({ kind: 'mongodb', url: mongo.url, database, selectTimeoutMs: 30_000 }) as const;
  const ours = nameDatabase();

  /** Makes the server answer these commands with Atlas's error code. */
  async function refuse(...failCommands: string[]): Promise<AsyncDisposable> {
    const data = { failCommands, errorCode: ATLAS_ERROR };
    const set = (mode: string) =>
      client.db('admin').command({ configureFailPoint: 'failCommand', mode, data });
    await set('alwaysOn');
    return { [Symbol.asyncDispose]: async () => void (await set('off')) };
  }

  const theirs: Readonly<Record<string, (db: Db) => Promise<unknown>>> = {
    documents: (db) => db.collection('pillars').insertOne({ height: 3 }),
    'an index': (db) => db.collection('pillars').createIndex({ height: 1 }),
    'an index on the same fields': (db) => db.collection('pillars').createIndex({ pid: 1 }),
    'a validator': (db) => db.createCollection('pillars', { validator: { height: { $gt: 0 } } }),
    async 'documents, after an interrupted copy'(db) {
      await db.collection<{ _id: string }>('colonnade_meta').insertOne({ _id: 'copy' });
      await db.collection('pillars').insertOne({ height: 3 });
    },
  };
  for (const [what, create] of Object.entries(theirs))
    test(`changes nothing if another program's collection has ${what}`, async () => {
      const place = placeOf();
      const db = client.db(place.database, { writeConcern: { w: 'majority' } });
      await create(db);
      const earlier = await dump(db);
      const copied = await copyStore(source, place).catch((thrown) => thrown);
      assert.deepEqual(await dump(db), earlier);
      assert.match(copied.message, new RegExp(`${place.database}\\.pillars.*another program`, 'u'));
      assert.match(copied.message, /: choose another database/u);
      assert.doesNotMatch(copied.message, /drop|remove/u);
      await assert.rejects(openMongoStore(place), { code: 'misconfigured' });
      assert.deepEqual(await dump(db), earlier);
    });

  test('accepts ssl=false, unless there are TLS files', async () => {
    const place = { ...placeOf(ours), url: `${mongo.url}&ssl=false` };
    await using _store = await openMongoStore(place);
    await assert.rejects(openMongoStore({ ...place, tls: { caFile: '/ca.pem' } }), /turns TLS off/u);
  });

  test('a blocked write keeps trying if the server refuses killSessions', async () => {
    let kills = 0;
    await using _other = await openMongoStore(placeOf(ours));
    await using store = await openMongoStore({
      ...placeOf(ours),
      writeTimeoutMs: 120_000,
      onCommand({ commandName }) {
        if (commandName === 'killSessions') kills += 1;
      },
    });
    await using _refusing = await refuse('killSessions');
    await using session = client.startSession();
    session.startTransaction();
    await client
      .db(ours)
      .collection('colonnade_meta')
      .updateMany({}, { $set: { held: true } }, { session });
    const release = waitFor('killSessions', () => kills > 0).then(() => session.abortTransaction());
    await Promise.all([store.write(BATCH), release]);
  });

  test("warns of all missing privileges, and takes Atlas's error at login for a wrong password", async () => {
    const place = { ...placeOf(ours), user: 'ada', password: 'right' };
    await client
      .db('admin')
      .command({ createUser: 'ada', pwd: 'right', roles: [{ role: 'read', db: ours }] });
    {
      await using _refusing = await refuse('saslContinue');
      assert.equal(await inspectMongo(place, apiRole(ours)), undefined);
      await assert.rejects(openMongoStore(place), {
        code: 'misconfigured',
        message: /password.*authSource/u,
      });
    }
    const warnings: string[] = [];
    await using _store = await openMongoStore({ ...place, onWarning: (text) => warnings.push(text) });
    assert.match(warnings.join(), /ada lacks insert, update, remove.* on .*pillars.*mongo-roles/u);
  });

  test('warns of an arbiter, and still knows it for one when it is down', async () => {
    const warnings: string[] = [];
    await using store = await openMongoStore({ ...placeOf(ours), onWarning: (text) => warnings.push(text) });
    assert.match(warnings.join(), /arbiter/u);
    await mongo.members[1]?.kill('SIGKILL');
    const down = await waitFor('a fault', () => store.listMembers?.().find(({ fault }) => fault !== null));
    assert.equal(down.role, 'arbiter');
  });

  test('store copy presents a client certificate, and errors name a missing or incomplete one', async () => {
    await using dir = await tempDir('certificates');
    const ca = await makeAuthority(dir.path, 'ca');
    const own = await ca.issue('client');
    const clientFile = path.join(dir.path, 'client.pem');
    await writeFile(clientFile, [await readFile(own.certFile), await readFile(own.keyFile)]);
    const tls = { ...(await ca.issue('server')), caFile: ca.certFile, clientFile };
    await using strict = await startReplicaSet({ members: 1, tls });
    const places = ['--from', `sqlite://${source.path}`, '--to', strict.url.replace('/?', '/estate?')];
    const files = ['--ca-file', ca.certFile, '--certificate-key-file', clientFile];
    const args = [programOf('colonnade'), 'store', 'copy', ...places, ...files];
    assert.match((await promisify(execFile)(process.execPath, args)).stdout, /masters +1 rows/u);

    const open = (more: object) =>
      openMongoStore({
        ...placeOf(),
        url: strict.url,
        selectTimeoutMs: 500,
        tls: { caFile: ca.certFile, ...more },
      });
    await assert.rejects(open({}), { code: 'unavailable', message: /client certificate/u });
    await assert.rejects(open({ certificateKeyFile: own.certFile }), {
      code: 'misconfigured',
      message: `${own.certFile} must be a readable PEM file with both a certificate and its key`,
    });
  });
});
