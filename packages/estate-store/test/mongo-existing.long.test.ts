// Uses MongoDB servers that are set up the way a company or a provider would run them.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import {
  buildApiRole,
  copyStore,
  inspectMongoAccess,
  openMongoStore,
  openSqliteStore,
} from '@colonnade/estate-store';
import { getProgramPath } from '@colonnade/service-kit/programs';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { putMaster } from '@colonnade/test-support/estate-store/harness';
import { generateDatabaseName, skipWithoutMongod } from '@colonnade/test-support/mongo';
import { type ReplicaSet, startReplicaSet } from '@colonnade/test-support/replica-set';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type Db, MongoClient } from 'mongodb';

const ATLAS_ERROR = 8000;
const BATCH = { mutations: [putMaster('m1')], events: [], by: 'ada', atMs: 1 };

async function dump(db: Db): Promise<unknown[]> {
  const collections = (await db.collections()).sort((a, b) => a.namespace.localeCompare(b.namespace));
  return Promise.all(
    collections.map(async (collection) => [
      collection.namespace,
      await collection.indexes(),
      await collection.find().toArray(),
    ]),
  );
}

describe('a MongoDB that someone else runs', { skip: await skipWithoutMongod() }, () => {
  const disposables = new AsyncDisposableStack();
  let mongo: ReplicaSet;
  let client: MongoClient;
  let source: { kind: 'sqlite'; path: string };

  before(async () => {
    const flags = ['--setParameter', 'enableTestCommands=1'];
    mongo = disposables.use(await startReplicaSet({ members: 2, hasArbiter: true, flags }));
    client = disposables.use(new MongoClient(mongo.url, { appName: 'test' }));
    source = { kind: 'sqlite', path: path.join(disposables.use(await tempDir('source')).path, 'estate.db') };
    await using store = await openSqliteStore(source);
    await store.write(BATCH);
  });
  after(() => disposables.disposeAsync());

  const buildLocation = (database = generateDatabaseName()) =>
    ({ kind: 'mongodb', url: mongo.url, database, selectTimeoutMs: 30_000 }) as const;
  const estateDatabase = generateDatabaseName();

  /** Makes the server answer these commands with Atlas's error code. */
  async function injectCommandFailure(...failCommands: string[]): Promise<AsyncDisposable> {
    const data = { failCommands, errorCode: ATLAS_ERROR };
    const set = (mode: string) =>
      client.db('admin').command({ configureFailPoint: 'failCommand', mode, data });
    await set('alwaysOn');
    return { [Symbol.asyncDispose]: async () => void (await set('off')) };
  }

  const foreignSetups: Readonly<Record<string, (db: Db) => Promise<unknown>>> = {
    documents: (db) => db.collection('pillars').insertOne({ height: 3 }),
    'an index': (db) => db.collection('pillars').createIndex({ height: 1 }),
    'an index on the same fields': (db) => db.collection('pillars').createIndex({ pid: 1 }),
    'a validator': (db) => db.createCollection('pillars', { validator: { height: { $gt: 0 } } }),
    async 'documents, after an interrupted copy'(db) {
      await db.collection<{ _id: string }>('colonnade_meta').insertOne({ _id: 'copy' });
      await db.collection('pillars').insertOne({ height: 3 });
    },
  };
  for (const [label, create] of Object.entries(foreignSetups))
    test(`changes nothing if another program's collection has ${label}`, async () => {
      const location = buildLocation();
      const db = client.db(location.database, { writeConcern: { w: 'majority' } });
      await create(db);
      const initialDump = await dump(db);
      const copied = await copyStore(source, location).catch((error) => error);
      assert.deepEqual(await dump(db), initialDump);
      assert.match(copied.message, new RegExp(`${location.database}\\.pillars.*another program`, 'u'));
      assert.match(copied.message, /: choose another database/u);
      assert.doesNotMatch(copied.message, /drop|remove/u);
      await assert.rejects(openMongoStore(location), { code: 'misconfigured' });
      assert.deepEqual(await dump(db), initialDump);
    });

  test('accepts ssl=false, unless there are TLS files', async () => {
    const location = { ...buildLocation(estateDatabase), url: `${mongo.url}&ssl=false` };
    await using _store = await openMongoStore(location);
    await assert.rejects(openMongoStore({ ...location, tls: { caFile: '/ca.pem' } }), /turns TLS off/u);
  });

  test('a blocked write keeps trying if the server refuses killSessions', async () => {
    let kills = 0;
    await using _other = await openMongoStore(buildLocation(estateDatabase));
    await using store = await openMongoStore({
      ...buildLocation(estateDatabase),
      writeTimeoutMs: 120_000,
      onCommand({ commandName }) {
        if (commandName === 'killSessions') kills += 1;
      },
    });
    await using _refusing = await injectCommandFailure('killSessions');
    await using session = client.startSession();
    session.startTransaction();
    await client
      .db(estateDatabase)
      .collection('colonnade_meta')
      .updateMany({}, { $set: { held: true } }, { session });
    const release = waitFor('killSessions', () => kills > 0).then(() => session.abortTransaction());
    await Promise.all([store.write(BATCH), release]);
  });

  test("warns of all missing privileges, and takes Atlas's error at login for a wrong password", async () => {
    const location = { ...buildLocation(estateDatabase), user: 'ada', password: 'right' };
    await client
      .db('admin')
      .command({ createUser: 'ada', pwd: 'right', roles: [{ role: 'read', db: estateDatabase }] });
    {
      await using _refusing = await injectCommandFailure('saslContinue');
      assert.equal(await inspectMongoAccess(location, buildApiRole(estateDatabase)), undefined);
      await assert.rejects(openMongoStore(location), {
        code: 'misconfigured',
        message: /password.*authSource/u,
      });
    }
    const warnings: string[] = [];
    await using _store = await openMongoStore({ ...location, onWarning: (text) => warnings.push(text) });
    assert.match(warnings.join(), /ada lacks insert, update, remove.* on .*pillars.*mongo-roles/u);
  });

  test('warns of an arbiter, and still knows it for one when it is down', async () => {
    const warnings: string[] = [];
    await using store = await openMongoStore({
      ...buildLocation(estateDatabase),
      onWarning: (text) => warnings.push(text),
    });
    assert.match(warnings.join(), /arbiter/u);
    await mongo.members[1]?.kill('SIGKILL');
    const downMember = await waitFor('a fault', () =>
      store.listMembers?.().find(({ fault }) => fault !== null),
    );
    assert.equal(downMember.role, 'arbiter');
  });

  test('store copy presents a client certificate, and errors name a missing or incomplete one', async () => {
    await using dir = await tempDir('certificates');
    const ca = await createTestAuthority(dir.path, 'ca');
    const clientCertificate = await ca.issue('client');
    const clientFile = path.join(dir.path, 'client.pem');
    await writeFile(clientFile, [
      await readFile(clientCertificate.certFile),
      await readFile(clientCertificate.keyFile),
    ]);
    const tls = { ...(await ca.issue('server')), caFile: ca.certFile, clientFile };
    await using strict = await startReplicaSet({ members: 1, tls });
    const locationArgs = ['--from', `sqlite://${source.path}`, '--to', strict.url.replace('/?', '/estate?')];
    const files = ['--ca-file', ca.certFile, '--certificate-key-file', clientFile];
    const args = [getProgramPath('colonnade'), 'store', 'copy', ...locationArgs, ...files];
    assert.match((await promisify(execFile)(process.execPath, args)).stdout, /masters +1 rows/u);

    const open = (overrides: object) =>
      openMongoStore({
        ...buildLocation(),
        url: strict.url,
        selectTimeoutMs: 500,
        tls: { caFile: ca.certFile, ...overrides },
      });
    await assert.rejects(open({}), { code: 'unavailable', message: /client certificate/u });
    await assert.rejects(open({ certificateKeyFile: clientCertificate.certFile }), {
      code: 'misconfigured',
      message: `${clientCertificate.certFile} must be a readable PEM file with both a certificate and its key`,
    });
  });
});
