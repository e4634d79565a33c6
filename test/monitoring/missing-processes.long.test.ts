// Whatever should be running and isn't is a problem. Each test runs only the processes that it needs, so health also
// reports the others as missing.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import path from 'node:path';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import { AUDIT_STREAM, auditSubject, buildMergerAclRules, type HealthReport } from '@colonnade/contracts';
import { startService } from '@colonnade/embedded';
import { getCliPath } from '@colonnade/test-support/bundles';
import { startHealthApi } from '@colonnade/test-support/health';
import { skipWithoutMongod } from '@colonnade/test-support/mongo';
import { startRealBus } from '@colonnade/test-support/real-bus';
import { startRedisWithSentinels } from '@colonnade/test-support/redis-sentinels';
import { startReplicaSet } from '@colonnade/test-support/replica-set';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { jetstreamManager } from '@nats-io/jetstream';
import { createSentinel } from '../../services/pillar-merger/src/bridge/redis.ts';

const CLI = getCliPath();

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const dir = resources.use(await tempDir('expected')).path;
const bus = resources.use(await startRealBus());
const storePath = path.join(dir, 'estate.sqlite');
const health = resources.use(await startHealthApi(bus, { STORE_PATH: storePath, HOST_NAME: 'a' }));

const start = (name: 'tls-rotator' | 'pillar-merger', env: Record<string, string>) =>
  startService({
    name,
    portVariable: 'OPS_PORT',
    logFile: path.join(dir, `${name}.log`),
    env: { NATS_URL: bus.nats.url, NATS_NKEY_SEED: bus.getNkeySeed(name), ...env },
  });

const waitUntilPasses = (description: string, assertion: () => Promise<unknown>) =>
  waitFor(description, () => assertion().then(() => true), { limitMs: 120_000, everyMs: 500 });

async function colonnade(...args: string[]) {
  const nkeyFile = path.join(dir, 'operator.nk');
  await writeFile(nkeyFile, bus.getNkeySeed('operator'), { mode: 0o600 });
  const env = {
    HOME: dir,
    COLONNADE_URL: health.api.url,
    COLONNADE_TOKEN: health.token,
    COLONNADE_NATS_URL: bus.nats.url,
    COLONNADE_NATS_NKEY_FILE: nkeyFile,
  };
  return await promisify(execFile)(process.execPath, [CLI, ...args], { env });
}

/** Waits until all the members are listed, and these are their only problems. */
const waitForMembersDown = (
  fetchReport: () => Promise<HealthReport>,
  total: number,
  down: readonly string[],
) =>
  waitUntilPasses(`${down.length} of ${total} members to be down`, async () => {
    const { members = [], problems } = await fetchReport();
    const titles = problems.filter(({ check }) => check === 'member').map(({ title }) => title);
    assert.deepEqual([members.length, titles.sort()], [total, down.toSorted()]);
  });

test('a tls-rotator that is not ready, has a fast clock, and stays missing until it returns or is forgotten', async () => {
  assert.doesNotMatch(await health.fetchProblemText(), /tls-rotator/u);
  // An API server that hangs up keeps tls-rotator from becoming ready.
  await using kube = createServer((socket) => socket.destroy());
  await once(kube.listen(0, '127.0.0.1'), 'listening');
  const server = `https://127.0.0.1:${(kube.address() as AddressInfo).port}`;
  const kubeconfig = {
    'current-context': 'test',
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
    clusters: [{ name: 'test', cluster: { server } }],
    users: [{ name: 'test', user: { token: 'any' } }],
  };
  await writeFile(path.join(dir, 'kubeconfig'), JSON.stringify(kubeconfig));
  await writeFile(path.join(dir, 'fast.cjs'), 'const { now } = Date; Date.now = () => now() + 360_000;');
  await using rotator = await start('tls-rotator', {
    KUBECONFIG_FILE: path.join(dir, 'kubeconfig'),
    ALLOWED_SOURCE_NAMESPACES: 'ingress',
    SPOOL_DIR: path.join(dir, 'spool'),
    HOST_NAME: 'b',
    NODE_OPTIONS: `--require=${path.join(dir, 'fast.cjs')}`,
  });
  await health.waitForFinding('clock', /The clock of b is 3\d\d s ahead of the other hosts/u);
  await health.waitForFinding('ready', /tls-rotator on b is running but not ready.*watches: /u);
  await waitUntilPasses('a refusal', () =>
    assert.rejects(colonnade('health', '--forget', 'tls-rotator'), { stderr: /still running/u }),
  );

  const missing = /tls-rotator does not answer.*health --forget tls-rotator/u;
  await rotator.kill('SIGKILL');
  await health.api.kill('SIGKILL');
  await health.api.restart();
  await health.waitForFinding('service', missing);
  await waitUntilPasses('status to say so', () =>
    assert.rejects(colonnade('status'), { code: 8, stderr: missing }),
  );
  await rotator.restart();
  await waitUntilPasses('its return', async () =>
    assert.doesNotMatch(await health.fetchProblemText(), missing),
  );
  await rotator.kill('SIGKILL');
  await health.waitForFinding('service', missing);

  const { stdout } = await colonnade('health', '--forget', 'tls-rotator');
  assert.doesNotMatch(stdout, /tls-rotator does not answer/u);
  const { streams } = await jetstreamManager(await bus.connectObserver());
  const { state } = await streams.info(AUDIT_STREAM);
  const records = await Promise.all(
    Array.from({ length: state.last_seq }, (_, index) =>
      streams.getMessage(AUDIT_STREAM, { seq: index + 1 }),
    ),
  );
  const apiRecords = records
    .filter((record) => record?.subject === auditSubject('pillar-api'))
    .map((record) => record?.string());
  assert.ok(
    apiRecords.some(
      (text) => text?.includes('"verb":"delete"') && text.includes('/health/services/tls-rotator'),
    ),
  );
});

test('a service with fewer processes than deploy recorded', async () => {
  const provisioner = await bus.connectAs('provisioner');
  await provisioner.writeDeployNotes({ minimums: { 'pillar-api': 2 } });
  await health.waitForFinding('instances', /pillar-api has 1 of its 2 processes/u);
  await provisioner.writeDeployNotes({ minimums: { 'pillar-api': 1 } });
  await waitUntilPasses('no problem', async () =>
    assert.doesNotMatch(await health.fetchProblemText(), /of its \d processes/u),
  );
});

test('a Redis replica and a Sentinel that have died, even if the Sentinels may not list replicas', async () => {
  await using redis = await startRedisWithSentinels(dir, [
    `user merger ${buildMergerAclRules('secret').join(' ')}`,
  ]);
  await using _merger = await start('pillar-merger', {
    STORE_PATH: storePath,
    REDIS_URL: redis.servers[0]?.url ?? '',
    REDIS_USER: 'merger',
    REDIS_PASSWORD: 'secret',
    REDIS_SENTINELS: redis.sentinels.map(({ host, port }) => `${host}:${port}`).join(','),
    REDIS_SENTINEL_PASSWORD: redis.password,
  });
  await waitForMembersDown(health.fetchReport, 6, []);
  const replica = redis.servers[2];
  const sentinel = redis.sentinels[2];
  assert.ok(replica && sentinel);
  await Promise.all([replica.kill('SIGKILL'), sentinel.kill('SIGKILL')]);
  const lostSentinel = `The Sentinel member 127.0.0.1:${sentinel.port} does not answer`;
  await waitForMembersDown(health.fetchReport, 6, [
    `The Redis member 127.0.0.1:${replica.port} does not answer`,
    lostSentinel,
  ]);

  const sentinels = { hosts: [], name: redis.name, password: redis.password };
  const address = { url: replica.url, user: undefined, password: undefined, caFile: undefined, sentinels };
  for (const { host, port } of redis.sentinels.slice(0, 2)) {
    const admin = createSentinel(address, { host, port });
    await admin.connect();
    await admin.call('ACL', 'SETUSER', 'default', '-sentinel|replicas').finally(() => admin.disconnect());
  }
  await health.waitForFinding('member', /The Redis member replica 2 is not in sync.*\+sentinel\|replicas/u);
  await replica.restart();
  await waitForMembersDown(health.fetchReport, 6, [lostSentinel]);
});

test('a MongoDB secondary that has died, until it is back', { skip: await skipWithoutMongod() }, async () => {
  await using mongo = await startReplicaSet();
  await using mongoHealth = await startHealthApi(bus, { STORE_URL: mongo.url.replace('/?', '/colonnade?') });
  await waitForMembersDown(mongoHealth.fetchReport, 3, []);
  const primary = await mongo.waitForPrimary();
  const secondary = mongo.members.find((member) => member !== primary);
  assert.ok(secondary);
  await secondary.kill('SIGKILL');
  await waitForMembersDown(mongoHealth.fetchReport, 3, [
    `The MongoDB member ${new URL(secondary.url).host} does not answer`,
  ]);
  await secondary.restart();
  await waitForMembersDown(mongoHealth.fetchReport, 3, []);
});
