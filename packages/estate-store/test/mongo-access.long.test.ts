import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFile, statfs, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, test } from 'node:test';
import { promisify } from 'node:util';
import type { ColonnadeError } from '@colonnade/contracts';
import { buildApiRole, buildMergerRole, openMongoReader, openMongoStore } from '@colonnade/estate-store';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { startHealthApi } from '@colonnade/test-support/health';
import { generateDatabaseName, skipWithoutMongod } from '@colonnade/test-support/mongo';
import { formatDaysFromNow, loadTestCa } from '@colonnade/test-support/pki';
import { startRealBus } from '@colonnade/test-support/real-bus';
import { startReplicaSet } from '@colonnade/test-support/replica-set';
import { mountSmallDisk, skipWithoutMount } from '@colonnade/test-support/small-disk';
import { soakTest } from '@colonnade/test-support/soak-test';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { MongoClient } from 'mongodb';

const query = {
  since: undefined,
  scopes: ['base'],
  collections: true,
  masters: ['m1'],
  minions: [],
  tasks: ['k1'],
};

const captureRefusal = (promise: Promise<unknown>) =>
  promise.then(
    () => 'nothing was refused',
    (error: ColonnadeError) => `${error.code}: ${error.message}`,
  );

async function useStore(options: Parameters<typeof openMongoStore>[0]): Promise<void> {
  await using store = await openMongoStore(options);
  const target = { tgtType: 'root', tgtId: 'root', pillarenv: 'base' } as const;
  const record = { ...target, pid: 'p1', name: 'p1', value: 1n, isSecret: false };
  const batch = { events: [{ type: 't', subject: 's', data: null }], by: 'ada', atMs: 1 };
  await store.write({ ...batch, mutations: [{ kind: 'pillar.create', record }] });
  await store.write({ ...batch, mutations: [{ kind: 'pillar.delete', pid: 'p1', expectTick: 1 }] });
  const template = { id: 't1', name: 't', schema: true };
  const put = { kind: 'template.put', expect: 'absent', record: template } as const;
  await store.write({ ...batch, mutations: [put] });
  assert.equal(await store.getTask('k1'), undefined);
  await store.write({ ...batch, mutations: [{ kind: 'template.delete', id: 't1', expect: undefined }] });
  const lease = await store.acquireLease('relay', 'me', 10_000);
  await store.dropOutbox({ tick: 1, index: 0 }, { name: 'relay', fence: lease?.fence ?? 0 });
  assert.equal((await store.readOutbox(10)).length, 3);
  await using _restored = await openMongoStore({ ...options, newIncarnation: true });
}

const openssl = (...args: readonly string[]) => promisify(execFile)('openssl', args);

/** Creates PEM files for a CA, its certificate for 127.0.0.1, and an unrelated CA. */
async function createCertificates(dir: string) {
  const toPath = (name: string) => path.join(dir, name);
  const key = (name: string) => [
    '-newkey',
    'ec',
    '-pkeyopt',
    'ec_paramgen_curve:prime256v1',
    '-nodes',
    '-keyout',
    toPath(`${name}.key`),
  ];
  for (const name of ['ca', 'other']) {
    const subject = ['-subj', `/CN=${name}`, '-days', '2', '-out', toPath(`${name}.pem`)];
    await openssl('req', '-x509', ...key(name), ...subject);
  }
  const ca = loadTestCa(dir, { certFile: toPath('ca.pem'), keyFile: toPath('ca.key') });
  const { certFile, keyFile } = ca.issue('mongo', {
    names: ['IP:127.0.0.1'],
    notAfter: formatDaysFromNow(2),
  });
  const tls = { caFile: toPath('ca.pem'), certFile, keyFile };
  return { tls, otherCa: toPath('other.pem') };
}

describe('access to the database', { skip: await skipWithoutMongod() }, () => {
  test('the roles are sufficient, and the merger cannot write or read tokens or history', async () => {
    let isAuthEnabled = false;
    await using mongo = await startReplicaSet({ members: 1, build: 'mongodb8', auth: () => isAuthEnabled });
    const database = generateDatabaseName();
    await using client = new MongoClient(mongo.url);
    const db = client.db(database);
    for (const role of [buildApiRole(database), buildMergerRole(database)]) await db.command(role);
    for (const [user, role] of [
      ['api', 'colonnade_api'],
      ['merger', 'colonnade_merger'],
    ]) {
      await db.command({ createUser: user, pwd: `${user}-password`, roles: [{ role, db: database }] });
    }
    const { privileges } = buildApiRole(database);
    const earlierPrivileges = privileges.map((privilege) => ({
      ...privilege,
      actions: privilege.actions.filter((action) => action !== 'dbStats'),
    }));
    await db.command({ createRole: 'earlier', privileges: earlierPrivileges, roles: [] });
    await db.command({ createUser: 'earlier', pwd: 'earlier-password', roles: ['earlier'] });
    const olderPrivileges = privileges.filter(({ resource }) => resource.collection !== 'colonnade_former');
    await db.command({ createRole: 'older', privileges: olderPrivileges, roles: [] });
    await db.command({ createUser: 'older', pwd: 'older-password', roles: ['older'] });
    isAuthEnabled = true;
    await mongo.members[0]?.restart();

    const options = { url: mongo.url, database, authDatabase: database };
    const getUserOptions = (user: string) => ({ ...options, user, password: `${user}-password` });
    await useStore(getUserOptions('api'));
    for (const user of ['api', 'earlier']) {
      await using store = await openMongoStore(getUserOptions(user));
      assert.equal((await store.readDiskSpace?.()) !== undefined, user === 'api', `${user} and the disk`);
    }
    assert.match(
      await captureRefusal(openMongoStore(getUserOptions('older'))),
      /colonnade_former: .*mongo-roles.*updateRole/u,
    );
    await using reader = await openMongoReader(getUserOptions('merger'));
    await reader.snapshot({ ...query, inventories: ['m1/web-1'] });
    await reader.listMasters();
    await reader.getMinionStates('any', [{ master: 'm1', id: 'web-1' }]);
    await reader.getSecretUses([{ master: 'm1', id: 'web-1' }]);
    await reader.ping();
    assert.match(
      await captureRefusal(openMongoStore(getUserOptions('merger'))),
      /^misconfigured: .*lacks a privilege/u,
    );
    assert.match(
      await captureRefusal(openMongoStore({ ...getUserOptions('api'), password: 'x' })),
      /^misconfigured: .*password/u,
    );
    assert.match(await captureRefusal(openMongoStore(options)), /^misconfigured: /u);

    const connectAs = (user: string) =>
      new MongoClient(mongo.url, {
        auth: { username: user, password: `${user}-password` },
        authSource: database,
      });
    await using merger = connectAs('merger');
    await using api = connectAs('api');
    await assert.rejects(merger.db(database).collection('pillars').deleteMany({}), { code: 13 });
    for (const name of ['tokens', 'versions', 'outbox', 'answers']) {
      const collection = merger.db(database).collection(`colonnade_${name}`);
      await assert.rejects(collection.findOne({}), { code: 13 }, name);
    }
    // Retention and purges remove versions, but the clock and lease fences must never be removed.
    for (const name of ['meta', 'leases', 'answers']) {
      const collection = api.db(database).collection(`colonnade_${name}`);
      await assert.rejects(collection.deleteMany({}), { code: 13 }, name);
    }
    await assert.rejects(api.db(database).collection('pillars').drop(), { code: 13 });
  });

  test("pillar-api's role is enough to migrate, although it may not remove notes or update the outbox", async () => {
    let isAuthEnabled = false;
    await using mongo = await startReplicaSet({ members: 1, auth: () => isAuthEnabled });
    const database = generateDatabaseName();
    await (await openMongoStore({ url: mongo.url, database, selectTimeoutMs: 30_000 }))[
      Symbol.asyncDispose
    ]();
    const traceparent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;
    {
      await using client = new MongoClient(mongo.url, { w: 'majority' });
      const db = client.db(database);
      const open = (name: string) =>
        db.collection<{ _id?: string; [field: string]: unknown }>(`colonnade_${name}`);
      await db.command(buildApiRole(database));
      await db.command({ createUser: 'api', pwd: 'api-password', roles: ['colonnade_api'] });
      await open('meta').updateOne({ _id: 'clock' }, { $set: { schema_version: 7 } });
      await open('notes').insertOne({ _id: 'installation', reason: 'mark', tick: 0 });
      await open('leases').insertOne({ _id: 'last-date', holder: 'date', fence: 1, expires_at: new Date(1) });
      await open('outbox').insertOne({
        tick: 0,
        index: 0,
        time: new Date(1),
        data: JSON.stringify({ traceparent }),
      });
    }
    isAuthEnabled = true;
    await mongo.members[0]?.restart();
    const login = { authDatabase: database, user: 'api', password: 'api-password' };
    await using store = await openMongoStore({
      url: mongo.url,
      database,
      ...login,
      selectTimeoutMs: 30_000,
      newIncarnation: true,
    });
    assert.deepEqual(
      [await store.readInstallationMark(), await store.readMetadata('last-date')],
      ['mark', 'date'],
    );
    assert.deepEqual((await store.readOutbox(1))[0]?.trace, { traceparent });
  });

  test('TLS requires a certificate from the given CA, and health reports its expiry and a filling disk', async (t) => {
    await using dir = await tempDir('certs');
    const { tls, otherCa } = await createCertificates(dir.path);
    await using disk = skipWithoutMount() ? undefined : await mountSmallDisk(1024);
    await using mongo = await startReplicaSet({ members: 1, tls, root: disk?.path });
    const options = { url: mongo.url, database: generateDatabaseName(), selectTimeoutMs: 1000 };
    await useStore({ ...options, selectTimeoutMs: 30_000, tls: { caFile: tls.caFile } });
    assert.match(
      await captureRefusal(openMongoStore({ ...options, tls: { caFile: otherCa } })),
      /^unavailable: /u,
    );
    assert.match(await captureRefusal(openMongoStore(options)), /^unavailable: /u, 'nor one of the system');
    const missing = { caFile: path.join(dir.path, 'absent.pem') };
    assert.match(await captureRefusal(openMongoStore({ ...options, tls: missing })), /^misconfigured: /u);
    const url = new URL(mongo.url);
    url.pathname = options.database;
    await using bus = await startRealBus();
    await using health = await startHealthApi(bus, { STORE_URL: url.href, STORE_CA_FILE: tls.caFile });
    await health.waitForFinding(
      'own_certificate',
      new RegExp(`of MongoDB at ${url.host} expires within 2 days`, 'u'),
    );
    if (disk === undefined) return t.diagnostic('no disk is filled: that needs the right to mount');
    assert.doesNotMatch(await health.fetchProblemText(), /disk of MongoDB/u);
    const { bavail, bsize } = await statfs(disk.path);
    const filler = ['-l', String(bavail * bsize - 280 * 1024 ** 2), path.join(disk.path, 'filler')];
    await promisify(execFile)('fallocate', filler);
    await health.waitForFinding('disk', /The disk of MongoDB has \d+ MiB free/u);
  });

  soakTest("a merger confirms the primary's term with a client certificate and only its role", async () => {
    await using dir = await tempDir('certs');
    const { tls } = await createCertificates(dir.path);
    const clientFile = path.join(dir.path, 'client.pem');
    await writeFile(clientFile, Buffer.concat([await readFile(tls.certFile), await readFile(tls.keyFile)]));
    await using mongo = await startReplicaSet({ tls: { ...tls, clientFile }, auth: () => true });
    const files = { tlsCAFile: tls.caFile, tlsCertificateKeyFile: clientFile };
    const database = generateDatabaseName();
    const auth = { username: 'root', password: 'root-password' };
    await using anonymous = new MongoClient(mongo.url, files);
    await anonymous.db('admin').command({ createUser: auth.username, pwd: auth.password, roles: ['root'] });
    await using root = new MongoClient(mongo.url, { ...files, auth });
    await root.db(database).command(buildMergerRole(database));
    await root.db(database).command({ createUser: 'merger', pwd: 'secret', roles: ['colonnade_merger'] });
    const options = { url: mongo.url, database, tls: { caFile: tls.caFile, certificateKeyFile: clientFile } };
    await useStore({ ...options, user: auth.username, password: auth.password });
    let commands = 0;
    const login = { user: 'merger', password: 'secret', authDatabase: database };
    await using reader = await openMongoReader({ ...options, ...login, onCommand: () => void commands++ });
    const { clock: since } = await reader.snapshot(query);
    await waitFor('a read that needs only the replies of the members', async () => {
      commands = 0;
      await reader.snapshot({ since, scopes: [], collections: false, masters: [], minions: [] });
      return commands === 0;
    });
  });

  test('picks up a new CA and client certificate at runtime, and ignores an invalid file', async () => {
    await using dir = await tempDir('certs');
    const first = await createTestAuthority(dir.path, 'first');
    const next = await createTestAuthority(dir.path, 'next');
    const server = await first.issue('server');
    const clients = path.join(dir.path, 'clients.pem');
    await writeFile(clients, Buffer.concat([await readFile(first.certFile), await readFile(next.certFile)]));
    await using mongo = await startReplicaSet({ members: 1, tls: { ...server, caFile: clients } });
    const caFile = path.join(dir.path, 'trusted.pem');
    const certificateKeyFile = path.join(dir.path, 'own.pem');
    const installCertificates = async (authority: typeof first) => {
      const clientCertificate = await authority.issue('own');
      const pair = [await readFile(clientCertificate.certFile), await readFile(clientCertificate.keyFile)];
      await writeFile(certificateKeyFile, Buffer.concat(pair));
      await writeFile(caFile, await readFile(authority.certFile));
    };
    await installCertificates(first);
    const options = { url: mongo.url, database: generateDatabaseName(), selectTimeoutMs: 5000 };
    await using store = await openMongoStore({ ...options, tls: { caFile, certificateKeyFile } });
    const waitForPing = () => waitFor('an answer', () => store.ping().then(() => true), { limitMs: 20_000 });
    await waitForPing();

    const caPem = await readFile(caFile, 'utf8');
    for (const text of ['half a certi', caPem.slice(0, -100), `${caPem}${caPem.slice(0, 200)}`]) {
      await writeFile(caFile, text);
      const broken = { ...options, tls: { caFile } };
      assert.match(await captureRefusal(openMongoStore(broken)), /^misconfigured: /u);
    }
    await mongo.members[0]?.restart();
    await waitForPing();

    const renewed = await next.issue('server');
    for (const file of ['certFile', 'keyFile'] as const)
      await writeFile(server[file], await readFile(renewed[file]));
    await mongo.members[0]?.restart();
    assert.match(await captureRefusal(store.ping()), /^unavailable: /u);
    await installCertificates(next);
    await waitForPing();
  });
});
