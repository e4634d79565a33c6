// Tests what `deploy` concludes from a host's answers, and how it configures a replica set that the operator runs.
import assert from 'node:assert/strict';
import {
  chmodSync,
  lstatSync,
  readFileSync,
  renameSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { runShellIn } from '@colonnade/test-support/protectors';
import { tempDir } from '@colonnade/test-support/temp';
import { assertNatsCanLoad } from '../src/backup/nats-version.ts';
import { buildInstanceFiles } from '../src/config/files.ts';
import { extractCredentials } from '../src/credentials.ts';
import { buildWriteUnitsScript } from '../src/hosts/install.ts';
import { evaluateHost } from '../src/hosts/requirements.ts';
import type { HostSurvey } from '../src/hosts/survey.ts';
import {
  type Installation,
  listHostsRunningPart,
  listInstances,
  openInstallation,
} from '../src/installation.ts';
import { listRepairJobs } from '../src/jobs/repair.ts';
import { requireExternalMongodbUsers } from '../src/servers/external-mongodb.ts';
import { findReplacedNatsHost } from '../src/servers/spare.ts';
import { assertShippedProgramsAvailable, listPendingUploads } from '../src/shipped/upload.ts';
import { listNewIssuers } from '../src/sign-in-issuers.ts';

const skip = skipWithoutPrograms('openssl');

const ONE_HOST = 'hosts: [a]\n';
const THREE_HOSTS = 'hosts: [a, b, c]\n';
const URL = 'mongodb://db.example/pillars?replicaSet=rs0';
const EXTERNAL_MONGODB = `${THREE_HOSTS}mongodb: ${URL}\n`;

const BASE = { systemctl: 'systemd 252 (252.39)', tar: 'tar 1.34', gzip: 'gzip 1.12', flock: 'flock 2.38' };
const STOCK = { ...BASE, 'redis-server': 'Redis server v=7.0.15', haproxy: 'HAProxy version 2.6.12' };
const COMPLETE = {
  ...STOCK,
  node: 'v26.0.0',
  'nats-server': 'nats-server: v2.11.4',
  mongod: 'db version v7.0.3',
};

async function createSite(t: TestContext, text: string): Promise<Installation> {
  const dir = await tempDir('stock');
  t.after(() => dir[Symbol.asyncDispose]());
  const file = path.join(dir.path, 'colonnade.yaml');
  writeFileSync(file, text);
  return openInstallation(file, { version: '1', signal: t.signal, print() {}, createSecrets: true });
}

function evaluate(site: Installation, programs: HostSurvey['programs'], overrides: Partial<HostSurvey> = {}) {
  const system = { id: 'debian', version: '12', machine: 'x86_64' };
  const empty = { addresses: new Map(), runtimes: [], started: [], listeners: [], firewall: '' };
  const report = evaluateHost(site, 'a', {
    system,
    kernel: '6.1.0',
    hasLibatomic: true,
    runsSystemd: true,
    programs,
    ...empty,
    ...overrides,
  });
  site.facts.set('a', report.facts);
  return report;
}

const listUploads = (site: Installation) =>
  listPendingUploads(site).map(({ name, arch }) => `${name} ${arch}`);
const getStartScript = (site: Installation, part: 'nats' | 'crypto-kms' | 'pillar-api') =>
  String(buildInstanceFiles(site, { part, host: 'a' }).start);

test('hosts that run containers get timers only if all of them run systemd', { skip }, async (t) => {
  const site = await createSite(t, `${THREE_HOSTS}image: colonnade\n`);
  const programs = { ...BASE, 'docker compose': 'Docker Compose version v2.40.0' };
  assert.equal(listRepairJobs(site).length, 0, 'no host has been inspected');
  const { facts } = evaluate(site, programs);
  for (const host of ['b', 'c']) site.facts.set(host, facts);
  assert.equal(listRepairJobs(site).length, 3);
  for (const overrides of [
    { programs: { ...programs, systemctl: '' } },
    { programs: { ...programs, systemctl: 'systemd 239' } },
    { programs: { ...programs, tar: '' } },
    { runsSystemd: false },
  ]) {
    assert.deepEqual(evaluate(site, programs, overrides).problems, []);
    assert.equal(listRepairJobs(site).length, 0, JSON.stringify(overrides));
  }
});

test('a host with adequate programs keeps them, and its start scripts do not change', { skip }, async (t) => {
  const site = await createSite(t, ONE_HOST);
  const before = [getStartScript(site, 'nats'), getStartScript(site, 'crypto-kms')];
  assert.deepEqual(evaluate(site, COMPLETE).problems, []);
  assert.deepEqual(listUploads(site), []);
  assert.deepEqual([getStartScript(site, 'nats'), getStartScript(site, 'crypto-kms')], before);
});

test('a host gets only the programs that are missing or too old, for its architecture', {
  skip,
}, async (t) => {
  const singleHost = await createSite(t, ONE_HOST);
  const cluster = await createSite(t, THREE_HOSTS);
  const system = { id: 'debian', version: '12', machine: 'aarch64' };
  assert.deepEqual(evaluate(singleHost, { ...STOCK, node: 'v18.19.0' }, { system }).problems, []);
  assert.deepEqual(listUploads(singleHost), ['node arm64', 'nats-server arm64']);
  assert.match(
    getStartScript(singleHost, 'crypto-kms'),
    /^export PATH=\/opt\/colonnade\/runtime\/node-26.* node .* node /msu,
  );
  evaluate(cluster, COMPLETE);
  assert.deepEqual(listUploads(cluster), ['nats-server x64']);
  assert.match(getStartScript(cluster, 'nats'), /^export PATH=\/opt\/colonnade\/runtime\/nats-server-2/u);
  const { problems } = evaluate(singleHost, STOCK, { system: { ...system, machine: 's390x' } });
  assert.match(problems.join(), /a needs node 26 or later, which is not installed/u);
});

test('a host that has one of our programs follows the pin, even after it gets its own', async (t) => {
  const site = await createSite(t, ONE_HOST);
  evaluate(site, COMPLETE, { runtimes: ['node-24.0.0'] });
  assert.deepEqual(listUploads(site), ['node x64']);
});

test('a host keeps our nats-server if it is newer than the pin', { skip }, async (t) => {
  const site = await createSite(t, ONE_HOST);
  const { notes } = evaluate(site, COMPLETE, { runtimes: ['nats-server-2.100.0', 'nats-server-2.99.0'] });
  assert.deepEqual(listUploads(site), []);
  assert.match(getStartScript(site, 'nats'), /runtime\/nats-server-2\.100\.0\/bin/u);
  assert.match(notes.join(), /nats-server stays at 2\.100\.0/u);
  evaluate(site, COMPLETE, { runtimes: ['nats-server-2.12.0'] });
  assert.deepEqual(listUploads(site), ['nats-server x64']);
});

test("the kernel warning depends on MongoDB's patch version", async (t) => {
  const site = await createSite(t, THREE_HOSTS);
  const warn = (version: string, kernel: string) =>
    evaluate(site, { ...STOCK, mongod: `db version v${version}` }, { kernel }).notes.join();
  assert.match(warn('8.0.29', '7.1.2'), /a has 7\.1\.2\. Use MongoDB [\d.]+ or later/u);
  assert.match(warn('8.0.29', '7.0.0-14-generic'), /kernels 6\.19 to 7\.0\.13.*Use MongoDB [\d.]+ or later/u);
  assert.match(warn('8.0.30', '7.0.13'), /kernels 6\.19 to 7\.0\.13/u);
  assert.deepEqual(
    [warn('8.0.30', '7.1.2'), warn('8.0.29', '6.18.9'), warn('7.0.29', '7.1.2')],
    ['', '', ''],
  );
  const compose = await createSite(t, `${THREE_HOSTS}image: c:1\nimages: {mongodb: "mongo:8.0.29-noble"}`);
  assert.match(evaluate(compose, {}, { kernel: '7.0.14' }).notes.join(), /refuse every kernel/u);
});

test('a host on Node.js 24 gets 26, whether the old one is its own or ours', async (t) => {
  const site = await createSite(t, ONE_HOST);
  for (const [node, runtimes] of [
    ['v24.24.0', []],
    ['', ['node-24.24.0']],
  ] as const) {
    assert.deepEqual(evaluate(site, { ...COMPLETE, node }, { runtimes }).problems, []);
    assert.deepEqual(listUploads(site), ['node x64']);
  }
});

test('a host needs libatomic before it gets our Node.js', async (t) => {
  const site = await createSite(t, ONE_HOST);
  const check = (node: string, id: string, version: string) =>
    evaluate(
      site,
      { ...COMPLETE, node },
      { hasLibatomic: false, system: { id, version, machine: 'x86_64' } },
    );
  assert.deepEqual(check('v24.24.0', 'debian', '12').problems, ['a needs libatomic']);
  assert.match(check('', 'ubuntu', '24.04').advice.join(), /apt-get install -y libatomic1$/u);
  assert.match(check('', 'rocky', '9.4').advice.join(), /dnf install -y libatomic$/u);
  assert.deepEqual(check(COMPLETE.node, 'debian', '12').problems, []);
});

test('without an archive or Go, the error says where the archive belongs', async (t) => {
  const site = await createSite(t, ONE_HOST);
  evaluate(site, { ...STOCK, node: 'v26.0.0' });
  t.mock.property(process, 'env', { PATH: '', COLONNADE_CACHE: site.dir });
  await assert.rejects(
    assertShippedProgramsAvailable(site, { folder: '/', archive: '/downloads/r.tar.gz' }),
    {
      code: 'misconfigured',
      message: /colonnade-runtime-1-linux-x64\.tar\.gz and SHA256SUMS in \/downloads, or install go /u,
    },
  );
});

test('a program that reports no version number is quoted, not called missing', async (t) => {
  const site = await createSite(t, `${ONE_HOST}image: colonnade:1\n`);
  const findProblems = (output: string) => evaluate(site, { 'docker compose': output }).problems;
  assert.deepEqual(findProblems('Docker Compose version v2.29.1'), []);
  assert.deepEqual(findProblems(''), ['a needs docker compose 2 or later, which is not installed']);
  assert.deepEqual(findProblems('Docker Compose version dev'), [
    'a needs docker compose 2 or later, and its version is unknown ("Docker Compose version dev")',
  ]);
});

test('each distribution gets its own install commands', async (t) => {
  const singleHost = await createSite(t, ONE_HOST);
  const cluster = await createSite(t, THREE_HOSTS);
  const advise = (site: Installation, id: string, version: string, machine = 'x86_64') =>
    evaluate(site, BASE, { system: { id, version, machine } }).advice.join('\n');
  assert.match(advise(singleHost, 'debian', '12'), /apt-get install -y redis-server haproxy$/u);
  assert.match(advise(singleHost, 'ubuntu', '24.04'), /apt-get install -y redis-server haproxy$/u);
  assert.match(
    advise(singleHost, 'rocky', '9.4'),
    /dnf module enable -y redis:7\n +dnf install -y redis haproxy$/u,
  );
  assert.match(
    advise(singleHost, 'ubuntu', '22.04'),
    /^On a \(ubuntu 22\.04 x86_64\), install redis-server, haproxy by hand/u,
  );
  assert.match(
    advise(cluster, 'debian', '12'),
    /bookworm.*-y mongodb-org-server redis-server haproxy\n.*"mongodb"/su,
  );
  assert.match(
    advise(cluster, 'debian', '12', 'aarch64'),
    /-y redis-server haproxy\n.*install mongod by hand/u,
  );
  assert.match(evaluate(cluster, STOCK, { kernel: '6.19.1' }).advice.join(), /install MongoDB 7\.0 by hand/u);
});

test('only the ports of new processes count as occupied, or need a firewall rule', async (t) => {
  const site = await createSite(t, ONE_HOST);
  const listeners = [
    '*:8443',
    '127.0.0.1:6380',
    '192.0.2.1:8080',
    '[::]:8082',
    '0.0.0.0:6222',
    '0.0.0.0:4222',
  ];
  const { problems, notes } = evaluate(site, COMPLETE, { listeners, started: ['nats'], firewall: 'ufw' });
  assert.deepEqual(
    problems.map((problem) => /ports\.\S+/u.exec(problem)?.[0]),
    ['ports.redis', 'ports.api'],
  );
  assert.match(notes.join(), /ufw is active.* 6380, 8082, 8083, 8084, 8086, 8443, 8444\. /u);
});

test("with the operator's replica set, no host needs mongod and the services log in there", {
  skip,
}, async (t) => {
  const site = await createSite(t, EXTERNAL_MONGODB);
  assert.deepEqual(listHostsRunningPart(site, 'mongodb'), []);
  assert.deepEqual(evaluate(site, STOCK).problems, []);
  await assert.rejects(requireExternalMongodbUsers(site), {
    message: /put the password of colonnade-admin in .*mongodb-admin\n.*"createRole".*"createUser"/su,
  });
  assert.ok(
    getStartScript(site, 'pillar-api').includes(
      `STORE_URL='${URL}'\nexport STORE_USER='colonnade-pillar-api'`,
    ),
  );
  assert.doesNotMatch(getStartScript(site, 'pillar-api'), /STORE_CA_FILE/u);
  site.secrets.put('mongodb-ca.crt', 'their CA');
  const api = { part: 'pillar-api', host: 'a' } as const;
  const credentials = extractCredentials(api, buildInstanceFiles(site, api));
  assert.equal(credentials.find(({ name }) => name === 'mongodb-ca.crt')?.text, 'their CA');
});

test('an unusable replica set URL is refused without being quoted', async (t) => {
  const refusals = {
    [`${ONE_HOST}mongodb: ${URL}`]: /needs at least three "hosts"/u,
    [`${THREE_HOSTS}mongodb: mongodb://db.example/?replicaSet=rs0`]: /must name a database/u,
    [`${THREE_HOSTS}mongodb: mongodb://me:hidden@db.example/pillars`]:
      /^(?!.*hidden).*must not contain a user/u,
    [`${THREE_HOSTS}mongodb: mongodb://me:a/b?hidden@db.example/pillars`]:
      /^(?!.*hidden).*must not contain a user/u,
    [`${THREE_HOSTS}mongodb: ${URL}&w=1`]: /may not set "w"/u,
  };
  for (const [text, message] of Object.entries(refusals))
    await assert.rejects(createSite(t, text), { message });
});

test("with the operator's replica set, the routes of NATS tell which host a spare replaces", {
  skip,
}, async (t) => {
  const site = await createSite(t, EXTERNAL_MONGODB);
  const installed = listInstances(site, ['nats'])
    .slice(1)
    .map((instance) => ({ ...instance, files: buildInstanceFiles(site, instance), started: '' }));
  assert.equal(findReplacedNatsHost(site, installed), undefined);
  assert.deepEqual(findReplacedNatsHost({ ...site, hosts: ['d', 'b', 'c'] }, installed), {
    lost: 'a',
    spare: 'd',
  });
});

test('a unit file is replaced only if its text has changed or it is a symlink, and its mode is reset', async (t) => {
  const { dir } = await createSite(t, ONE_HOST);
  const file = path.join(dir, 'units/a.service');
  async function write(text: string): Promise<number> {
    await runShellIn(dir, `chown() { :; }\n${buildWriteUnitsScript({ [file]: text })}`);
    assert.equal(readFileSync(file, 'utf8'), text);
    return statSync(file).ino;
  }
  const first = await write('one\n');
  chmodSync(file, 0o666);
  assert.equal(await write('one\n'), first);
  assert.equal(statSync(file).mode & 0o777, 0o644);
  assert.notEqual(await write('two\n'), first);
  renameSync(file, `${file}.own`);
  symlinkSync(`${file}.own`, file);
  await write('two\n');
  assert.ok(lstatSync(file).isFile());
});

test('an issuer is new until a host has it', { skip }, async (t) => {
  const people = '{issuer: "https://id.example", client_id: c, roles: [{group: g, role: admin}]}';
  const site = await createSite(t, `${ONE_HOST}sign_in: {people: ${people}}`);
  const api = { part: 'pillar-api', host: 'a' } as const;
  assert.deepEqual(listNewIssuers(site, []), ['https://id.example']);
  assert.deepEqual(listNewIssuers(site, [{ ...api, files: buildInstanceFiles(site, api), started: '' }]), []);
});

test('Valkey replaces a missing or old Redis, and is prescribed from RHEL 9.7', { skip }, async (t) => {
  const site = await createSite(t, THREE_HOSTS);
  const valkey = { ...COMPLETE, 'valkey-server': 'Valkey server v=8.1.1 sha=00000000:0' };
  const files = (part: 'redis' | 'sentinel') => buildInstanceFiles(site, { part, host: 'a' });
  for (const redis of ['', 'Redis server v=6.2.7']) {
    assert.deepEqual(evaluate(site, { ...valkey, 'redis-server': redis }).problems, []);
    for (const part of ['redis', 'sentinel'] as const)
      assert.match(String(files(part).start), /exec valkey-server /u);
    assert.match(String(files('redis')['redis.conf']), /commandlog-request-larger-than/u);
  }
  evaluate(site, valkey);
  assert.match(String(files('redis').start), /exec redis-server /u);
  assert.match(String(files('redis')['users.acl']), /colonnade-sentinel .*\+failover/u);
  for (const version of ['9.7', '9.10', '9']) {
    const system = { id: 'centos', version, machine: 'x86_64' };
    const { advice } = evaluate(site, { ...COMPLETE, 'redis-server': '' }, { system });
    assert.match(advice.join(), /as root:\n +dnf install -y valkey$/u);
  }
});

test("a restore replaces a nats-server that is older than the backup's, or refuses", async (t) => {
  const site = await createSite(t, ONE_HOST);
  const listShipped = (minNatsVersion: string) => {
    const { facts } = evaluate({ ...site, minNatsVersion }, COMPLETE);
    site.facts.set('a', facts);
    assertNatsCanLoad(site, minNatsVersion);
    return facts.shipped?.map(({ name }) => name);
  };
  assert.deepEqual([listShipped('2.11'), listShipped('2.15')], [[], ['nats-server']]);
  assert.throws(() => listShipped('2.99'), /nothing was changed: .* 2\.99 or later, but a would run/u);
  for (const place of [ONE_HOST, 'kubernetes: k\nurl: https://k.example\n']) {
    const withTag = (tag: string) => createSite(t, `${place}image: i\nimages: {nats: 'nats:${tag}'}`);
    const old = await withTag('2.14.11-alpine');
    assert.throws(() => assertNatsCanLoad(old, '2.15'), /Set images\.nats/u);
    for (const tag of ['2.15', '2.15.0', '2-alpine', 'latest']) assertNatsCanLoad(await withTag(tag), '2.15');
  }
});
