import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFile, statfs, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, test } from 'node:test';
import { promisify } from 'node:util';
import type { ColonnadeError } from '@colonnade/contracts';
import {
  buildApiRole,
  buildMergerRole,
  type Mutation,
  openMongoReader,
  openMongoStore,
} from '@colonnade/estate-store';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { putMaster, putMinion } from '@colonnade/test-support/estate-store/harness';
import { startHealthApi } from '@colonnade/test-support/health';
import { generateDatabaseName, skipWithoutMongod } from '@colonnade/test-support/mongo';
import { formatDaysFromNow, loadTestCa } from '@colonnade/test-support/pki';
import { startRealBus } from '@colonnade/test-support/real-bus';
import { startReplicaSet } from '@colonnade/test-support/replica-set';
import { mountSmallDisk, skipWithoutMount } from '@colonnade/test-support/small-disk';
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

  test("0.4.0's role is enough for everything but the states of minions, until it is updated", async () => {
    let isAuthEnabled = false;
    await using mongo = await startReplicaSet({ members: 1, auth: () => isAuthEnabled });
    const database = generateDatabaseName();
    const { privileges } = buildApiRole(database);
    const olderPrivileges = privileges.filter(
      ({ resource }) => !/_(?:minion_states|reports)$/u.test(resource.collection),
    );
    {
      await using client = new MongoClient(mongo.url);
      await client.db(database).command({ createRole: 'api', privileges: olderPrivileges, roles: [] });
      await client.db(database).command({ createUser: 'api', pwd: 'api-password', roles: ['api'] });
      await client.db('admin').command({ createUser: 'root', pwd: 'root-password', roles: ['root'] });
    }
    isAuthEnabled = true;
    await mongo.members[0]?.restart();
    const options = {
      url: mongo.url,
      database,
      authDatabase: database,
      user: 'api',
      password: 'api-password',
    };
    await useStore(options);

    await using store = await openMongoStore(options);
    const write = (...mutations: Mutation[]) => store.write({ mutations, events: [], by: 'ada', atMs: 1 });
    const web = { master: 'm1', id: 'web' };
    await write(putMaster('m1'), putMaster('m2'), putMinion('m1', 'web'), putMinion('m2', 'db'));
    await write({ kind: 'minion.delete', master: 'm2', id: 'db', expect: undefined });
    await write({ kind: 'master.delete', id: 'm2', expect: undefined });
    const { clock } = await store.snapshot(query);
    const recordEvidence = () =>
      store.recordMinionEvidence({ clock, nowMs: 2, outcomes: [{ ...web, at_ms: 1, clock: 1 }] });
    const read = async (incarnation = clock.incarnation) => [
      await store.canStoreEvidence?.(),
      (await store.getMinionStates(incarnation, [web]))[0]?.state,
      await store.countMinionStates(incarnation, { state: 'current' }),
      await store.findMinionStates(incarnation, { isRejected: true }, 1),
      await store.getMasterReports(incarnation, ['m1']),
      await store.getReportedGeneration(incarnation),
    ];
    assert.match(await captureRefusal(recordEvidence()), /^unavailable: .*MongoDB role/u);
    assert.deepEqual(await read(), [false, undefined, 0, [], [undefined], undefined]);

    const url = new URL(mongo.url);
    url.pathname = database;
    await using bus = await startRealBus();
    const login = { STORE_USER: 'api', STORE_PASSWORD: 'api-password', STORE_AUTH_DATABASE: database };
    await using health = await startHealthApi(bus, { STORE_URL: url.href, ...login });
    await health.waitForFinding('minion_states', /MongoDB role doesn't cover .*updateRole/u);
    assert.doesNotMatch(await health.fetchProblemText(), /The store is unreachable/u);
    const headers = { authorization: `Bearer ${health.token}` };
    assert.match(await (await fetch(`${health.api.url}/minions`, { headers })).text(), /"state":"unknown"/u);

    await using root = new MongoClient(mongo.url, { auth: { username: 'root', password: 'root-password' } });
    await root.db(database).command({ updateRole: 'api', privileges });
    assert.equal(await store.canStoreEvidence?.(), true);
    await recordEvidence();
    assert.deepEqual((await read()).slice(0, 3), [true, 'current', 1]);
    const isCleared = async () => !/MongoDB role/u.test(await health.fetchProblemText());
    await waitFor('the problem to clear', isCleared, { limitMs: 120_000, everyMs: 500 });
    await write({ kind: 'minion.delete', ...web, expect: undefined });
    assert.equal(await store.countMinionStates(clock.incarnation, { state: 'current' }), 0);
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
