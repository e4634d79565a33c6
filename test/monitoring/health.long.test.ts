import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { chmod, mkdir, readFile, rename, rm, statfs, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import { connectBus } from '@colonnade/bus';
import {
  auditDeadSubject,
  auditSubject,
  type BusUser,
  createBridgeKey,
  derivePublicBridgeKey,
  inboxPrefix,
  KMS_READ_BARRIER_SUBJECT,
  KMS_USED_GRANTS_PREFIX,
  SHARED_FILES_PREFIX,
  taskStateSubject,
} from '@colonnade/contracts';
import {
  connectBridge,
  createApiClient,
  createMasterRedisUser,
  registerMaster,
  startStack,
} from '@colonnade/embedded';
import { getCliPath } from '@colonnade/test-support/bundles';
import { createExchangeTestClient } from '@colonnade/test-support/exchange-client';
import { createHealthClient } from '@colonnade/test-support/health';
import { createTestCa } from '@colonnade/test-support/pki';
import { startTestNats } from '@colonnade/test-support/servers';
import { mountSmallDisk, skipWithoutMount } from '@colonnade/test-support/small-disk';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { connect, nkeyAuthenticator } from '@nats-io/transport-node';
import { checkOutdatedBridgeKeys, listMastersLosingKey } from '../../packages/deploy/src/bridge-key-usage.ts';
import { openInstallation } from '../../packages/deploy/src/index.ts';
import { VERSION } from '../../packages/service-kit/src/version.ts';
import { createVitalsReader, parseTlsServers } from '../../packages/service-kit/src/vitals.ts';

const CLI = getCliPath();
const DAY_MS = 86_400_000;
const MIB = 1024 * 1024;
const LONG_WAIT = { limitMs: 120_000, everyMs: 500 };

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const scratchDir = resources.use(await tempDir('health')).path;
const { path: dir } = resources.use(skipWithoutMount() ? await tempDir('stack') : await mountSmallDisk(128));
const ca = createTestCa(scratchDir, 'Own CA');
const ingest = ca.issue('ingest');
const sinkEnv = { INGEST_TLS_CERT_FILE: ingest.certFile };
const apiEnv = { INBOX_EVENTS: '10', OUTBOX_MAX_AGE_MS: '5000', MASTER_SILENCE_S: '8' };
const bridgeKeyFile = path.join(dir, 'secrets/bridge-key');
const oldKeyFile = path.join(scratchDir, 'old-bridge-key');
const oldKey = createBridgeKey();
await writeFile(oldKeyFile, oldKey, { mode: 0o600 });
const mergerEnv = { BRIDGE_KEY_FILES: `${bridgeKeyFile},${oldKeyFile}` };
const envByService: Record<string, object> = {
  'audit-sink': sinkEnv,
  'pillar-api': apiEnv,
  'pillar-merger': mergerEnv,
};
const getHostName = (service: string) =>
  ['hook-runner', 'audit-sink'].includes(service) ? 'first' : 'second';
const stack = resources.use(
  await startStack({
    dir,
    report: () => {},
    exchangePort: 0,
    maxSharedFilesBytes: MIB,
    env: async ({ name }) => ({
      HOST_NAME: getHostName(name),
      ...envByService[name],
    }),
  }),
);
const { admin, register } = createExchangeTestClient(stack);
const getNkeySeed = (user: BusUser) => stack.secrets.busNkeys[user].seed;
const connectAs = async (user: BusUser) =>
  resources.adopt(
    await connect({
      servers: stack.nats.url,
      authenticator: nkeyAuthenticator(Buffer.from(getNkeySeed(user))),
      inboxPrefix: inboxPrefix(user),
    }),
    (connection) => connection.close(),
  );
const logger = { info() {}, warn() {}, error() {} };
const login = { servers: stack.nats.url, nkeySeed: getNkeySeed('provisioner'), name: 'test', logger };
const provisioner = resources.use(await connectBus({ ...login, user: 'provisioner' }));
const { streams } = await jetstreamManager(await connectAs('provisioner'), { checkAPI: false });

const { fetchProblemText, waitForFinding, fetchWarningText } = createHealthClient(
  stack.api.url,
  stack.secrets.adminToken,
);
const waitUntilPasses = (description: string, assertion: () => Promise<unknown>) =>
  waitFor(description, () => assertion().then(() => true), LONG_WAIT);
const waitUntilCleared = (line: RegExp) =>
  waitUntilPasses(`no ${line}`, async () => assert.doesNotMatch(await fetchProblemText(), line));

/** Shrinks a stream so that `share` of it is used, until the result is disposed of. */
async function shrinkStream(name: string, share: number) {
  const { config, state } = await streams.info(name);
  await streams.update(name, { max_bytes: Math.ceil(state.bytes / share) });
  return {
    [Symbol.asyncDispose]: async () => void (await streams.update(name, { max_bytes: config.max_bytes })),
  };
}

/** Retries `status`, because it collects responses for only a second and a busy machine can miss that window. */
function waitForStatusProblem(pattern: RegExp) {
  const env = {
    HOME: scratchDir,
    COLONNADE_NATS_URL: stack.nats.url,
    COLONNADE_NATS_NKEY_FILE: stack.secrets.busNkeyFiles.operator,
  };
  const run = () => promisify(execFile)(process.execPath, [CLI, 'status'], { env });
  return waitUntilPasses(`status to say ${pattern}`, () => assert.rejects(run, { code: 8, stderr: pattern }));
}

const inDays = (days: number) => new Date(Date.now() + days * DAY_MS).toISOString();
const issueCertExpiringIn = (days: number) =>
  ca.issue('ingest', { notAfter: inDays(days).replaceAll(/[-:T]|\.\d+/gu, '') });
const ANY_VERSION = { 'if-match': '*' };
const shop = await register('shop', { types: [{ type: 'note' }] });
const publish = async (count: number, data: string) => {
  const events = Array.from({ length: count }, () => ({ id: crypto.randomUUID(), type: 'note', data }));
  assert.ok((await shop.call('POST /events', events)).status < 300);
};

test('a new installation has no problems, even with a new inbox or a full stream of handled events', async () => {
  await register('new', { subscription: { events: ['pillar.*'] } });
  await publish(100, 'small');
  await waitUntilPasses('no problem', async () => assert.equal(await fetchProblemText(), ''));
  await using _full = await shrinkStream('EVENTS_EXTERNAL', 1);
  const { max_bytes } = (await streams.info('EVENTS_EXTERNAL')).config;
  await waitUntilPasses('a report of the small stream', async () => {
    const report = await admin('GET /health');
    const stream = report.streams.find(({ name }: { name: string }) => name === 'EVENTS_EXTERNAL');
    assert.deepEqual([stream.max_bytes, report.problems], [max_bytes, []]);
  });
});

test('an inbox that fills up, and the events that then wait in their stream, even without the exchange', async () => {
  await register('away', { subscription: { events: ['shop:*'] } });
  await publish(8, 'small');
  await waitForFinding('inbox', /The inbox of away is 80 % full/u);
  await publish(2, 'small');
  for (let i = 0; i < 5; i++) await publish(1, 'x'.repeat(60_000));
  {
    await using _filling = await shrinkStream('EVENTS_EXTERNAL', 0.18);
    await waitUntilPasses('an early warning', async () => {
      assert.match(await fetchWarningText(), /subscriber away is behind.* 1\d% .*subscription delete away/u);
    });
  }
  await using _full = await shrinkStream('EVENTS_EXTERNAL', 0.9);
  await waitForFinding('stream', /EVENTS_EXTERNAL is [78]\d % full of events waiting for the inbox of away/u);
  await stack.exchange?.kill('SIGKILL');
  await waitForFinding('service', /The exchange is unreachable/u);
  await waitForFinding('stream', /EVENTS_EXTERNAL is \d+ % full of events waiting for the exchange/u);
  await stack.exchange?.restart();
  await waitUntilCleared(/exchange/u);
  await admin('DELETE /services/away/subscription', undefined, ANY_VERSION);
});

test('an event whose hook fails, and a hook that loses its execute bit', async () => {
  const hook = path.join(stack.hooksDir, 'external-event', '10-fails');
  await mkdir(path.dirname(hook), { recursive: true });
  await writeFile(hook, '#!/bin/sh\nexit 1\n', { mode: 0o755 });
  await publish(1, 'small');
  await waitForFinding('failed_events', /hook-runner is retrying the failed hooks of \d+ event/u);
  await waitForFinding(
    'hook',
    /The hook 10-fails failed.*"colonnade hooks run external-event --retry event:\w+" clears this/u,
  );
  await chmod(hook, 0o644);
  await waitForFinding(
    'skipped_hook',
    /The hook external-event\/10-fails is skipped.*chmod \+x/u,
    'warnings',
  );
  await waitUntilCleared(/is skipped/u);
  const veto = path.join(stack.hooksDir, 'node-pre-deletion', '10-vetoes');
  await mkdir(path.dirname(veto), { recursive: true });
  await rename(hook, veto);
  await waitForFinding('skipped_hook', /The hook node-pre-deletion\/10-vetoes is skipped/u);
  await rm(veto);
  await waitUntilCleared(/is skipped/u);
  const folder = path.join(stack.hooksDir, 'tls-rotated');
  await rm(folder, { recursive: true, force: true });
  await writeFile(folder, '');
  await waitForFinding('hook', /cannot read the hooks of tls-rotated/u);
  await rm(folder);
});

test('certificates, tokens and a backup that are about to expire, and a master that stops sending requests', async () => {
  const expiring = issueCertExpiringIn(3);
  await writeFile(ingest.certFile, expiring.cert);
  await admin('POST /tokens', { sub: 'ending', roles: ['viewer'], expires_in_s: 14 * 86_400 + 1 });
  const credentials = await registerMaster(
    createApiClient(stack.api.url, stack.secrets.adminToken),
    'salt',
    [],
  );
  await createMasterRedisUser(stack.redis, credentials);
  const { token } = await admin('POST /masters/salt/tokens', { token_lifetime_s: 86_400 });
  const { redisUser: username, redisPassword: password } = credentials;
  const { host, port } = stack.redis;
  await using bridge = connectBridge({ host, port, username, password, master: 'salt', token });
  await waitUntilPasses('a merge', () => bridge.requestPillar({ minionId: 'web-1', pillarenv: 'base' }));
  await provisioner.writeDeployNotes({
    certificates: [{ name: 'routes-ca', is_ca: true, ends_at_ms: Date.now() }],
  });
  await provisioner.writeDeployNotes({ backupAt: inDays(-9) });
  await provisioner.provisionStreams({});
  await waitForFinding('own_certificate', /The certificate of ingest expires within 3 days/u);
  await waitForFinding('own_certificate', /The certificate of routes-ca has expired\. It is a CA/u);
  await waitForFinding('token', /The token \w+ expires within 14 days/u);
  await waitForFinding('master_token', /of the master salt expires within a day/u);
  await waitForFinding('backup', /The last backup is 9 days old/u);
  await provisioner.writeDeployNotes({ backupAt: inDays(0), certificates: [] });
  await provisioner.writeDeployNotes({ backupAt: inDays(-9) });
  await writeFile(ingest.certFile, ingest.cert);
  await waitUntilCleared(/backup|certificate/u);

  await waitForFinding('silent_master', /The master salt has not received a pillar since 20/u);
  await waitUntilPasses('the master to count as asking', async () => {
    await bridge.requestPillar({ minionId: 'web-1', pillarenv: 'base' });
    assert.doesNotMatch(await fetchProblemText(), /has not received a pillar/u);
  });
});

test('a reference into a whole secret that only a merge can detect as broken, until it is fixed', async () => {
  const credentials = await registerMaster(
    createApiClient(stack.api.url, stack.secrets.adminToken),
    'refs',
    [],
  );
  await createMasterRedisUser(stack.redis, credentials);
  const { redisUser: username, redisPassword: password, token } = credentials;
  const { host, port } = stack.redis;
  await using bridge = connectBridge({ host, port, username, password, master: 'refs', token });
  const create = (pillar: object) => admin('POST /pillars', { tgt_type: 'root', ...pillar });
  await create({ name: 'db', is_secret: true, value: { password: 'hunter2' } });
  const { pid } = await create({ name: 'app', outline: { login: { '!secret-ref': 'db:pasword' } } });
  await waitUntilPasses('a failed merge', async () => {
    const reply = await bridge.requestPillar({ minionId: 'web-1', pillarenv: 'base' });
    assert.match(reply.ok ? '' : reply.error.message, /^app:login: /u);
  });
  await waitForFinding(
    'merges',
    /Merges fail for 1 minion\. refs\/web-1 \(pillarenv base\): app:login: .*db:pasword/u,
  );
  assert.doesNotMatch(await fetchProblemText(), /hunter2|References are broken/u);
  await admin(
    `PUT /pillars/${pid}/outline`,
    { outline: { login: { '!secret-ref': 'db:password' } } },
    ANY_VERSION,
  );
  await waitUntilCleared(/Merges fail/u);
  await waitForFinding('failed_minions', /The last request of 1 minion failed\. refs\/web-1/u);
  await waitUntilPasses('the failure to clear', async () => {
    await bridge.requestPillar({ minionId: 'web-1', pillarenv: 'base' });
    assert.doesNotMatch(await fetchProblemText(), /refs\/web-1/u);
  });
});

test('a master that is forgotten while the bridge key is rotated, until it gets the new key', async () => {
  const credentials = await registerMaster(
    createApiClient(stack.api.url, stack.secrets.adminToken),
    'late',
    [],
  );
  await createMasterRedisUser(stack.redis, credentials);
  const { redisUser: username, redisPassword: password, token } = credentials;
  const { host, port } = stack.redis;
  const requestWithKey = async (key: string) => {
    const bridgeKey = derivePublicBridgeKey(key, 'the key');
    await using bridge = connectBridge({ host, port, username, password, master: 'late', token, bridgeKey });
    await bridge.requestPillar({ minionId: 'web-1', pillarenv: 'base' });
  };
  // The operator has already removed the old key from this folder, which also has two masters that never ask.
  const newKey = (await readFile(bridgeKeyFile, 'utf8')).trim();
  const file = path.join(scratchDir, 'colonnade.yaml');
  await writeFile(file, 'kubernetes: colonnade\nimage: colonnade\nurl: https://colonnade.example\n');
  const options = { version: '', signal: new AbortController().signal, print() {}, createSecrets: true };
  const site = { ...openInstallation(file, options), url: stack.api.url, apiToken: stack.secrets.adminToken };
  site.secrets.put('bridge-key', newKey);
  for (const id of ['late', 'idle']) site.secrets.put(`masters/${id}/users.acl`, `user master-${id}`);
  site.secrets.put('masters/plain/users.acl', 'user master-plain');
  site.secrets.put('masters/plain/colonnade.conf', '# bridge_key: removed\n');
  const installed = [
    { part: 'pillar-merger', files: { 'bridge-key': newKey, 'old-bridge-key': oldKey } },
  ] as const;
  const waitForApplyWarning = (masters: string[]) =>
    waitUntilPasses('the question of apply', async () =>
      assert.deepEqual(await listMastersLosingKey(site, installed, []), masters),
    );
  const waitForDoctorFinding = (expected: RegExp) =>
    waitUntilPasses(`doctor to say ${expected}`, async () => {
      const [finding] = await checkOutdatedBridgeKeys(stack.api.url, Promise.resolve(site));
      assert.match(`${finding?.ok ? 'passes' : 'fails'}: ${finding?.detail}`, expected);
    });

  await waitUntilPasses('a merge', () => requestWithKey(oldKey));
  await waitForFinding('bridge_key', /The master late uses an old bridge key/u);
  await waitForDoctorFinding(/^passes: The master late uses an old bridge key/u);
  await waitForApplyWarning(['idle', 'late']);

  await writeFile(oldKeyFile, createBridgeKey());
  await stack.mergers[0]?.kill('SIGKILL');
  await stack.mergers[0]?.restart();
  await waitUntilPasses('a refusal', () => assert.rejects(requestWithKey(oldKey), /not sealed/u));
  await waitForFinding('bridge_key', /The master late uses an unknown bridge key.*COLONNADE_NOT_SEALED/u);
  await waitForDoctorFinding(/^fails: The master late uses an unknown bridge key/u);

  // A master that goes back to plain requests no longer needs a key.
  await using plain = connectBridge({ host, port, username, password, master: 'late', token });
  await waitUntilPasses('a merge', () => plain.requestPillar({ minionId: 'web-1', pillarenv: 'base' }));
  await waitUntilCleared(/bridge key/u);
  await waitUntilPasses('a refusal', () => assert.rejects(requestWithKey(oldKey), /not sealed/u));
  await waitForFinding('bridge_key', /The master late uses an unknown bridge key/u);

  await waitUntilPasses('a merge', () => requestWithKey(newKey));
  await waitForApplyWarning(['idle']);
  await waitUntilCleared(/bridge key/u);
  await waitForDoctorFinding(/^passes: no master/u);
  site.secrets.put('old-bridge-key', oldKey);
  await waitForApplyWarning([]);
  await waitForDoctorFinding(/^passes: idle has not used the new key yet/u);
});

test('a Redis that has stopped, until it is back', async () => {
  await stack.redis.kill('SIGKILL');
  await waitForFinding(
    'service',
    /pillar-merger on second cannot use Redis\. Salt gets no pillars.*not connected/u,
  );
  await stack.redis.restart();
  await waitUntilCleared(/cannot use Redis/u);
});

test('one of two mergers that has died', async () => {
  const second = await stack.startMerger();
  const merger = { service: 'pillar-merger', host: getHostName('pillar-merger') };
  await provisioner.writeDeployNotes({ placement: [merger, merger] });
  await provisioner.provisionStreams({});
  await waitUntilPasses('both mergers', async () => {
    const { processes } = await admin('GET /health');
    assert.equal(processes.filter(({ service }: typeof merger) => service === merger.service).length, 2);
  });
  await second.kill('SIGKILL');
  await waitForFinding('host', /A process is missing on second: pillar-merger\. Nothing has stopped/u);
});

test('a lost host and the services it ran, and a second hook-runner that leads', async () => {
  const services = ['audit-sink', 'crypto-kms', 'pillar-api', 'pillar-merger', 'hook-runner'];
  await provisioner.writeDeployNotes({
    placement: services.map((service) => ({ service, host: getHostName(service) })),
  });
  await provisioner.provisionStreams({});
  const lost = [stack.hooks, stack.sink];
  await Promise.all(lost.map((service) => service.kill('SIGKILL')));
  await waitForFinding(
    'host',
    /The host first does not answer\. It ran audit-sink, hook-runner\..*audit searches fail.*refreshes.*deletions.*serve: generation.*minions aren't refreshed/u,
  );
  await Promise.all(lost.map((service) => service.restart()));
  await waitUntilCleared(/does not answer|missing/u);

  const nkeySeed = getNkeySeed('hook-runner');
  await using other = await connectBus({ ...login, user: 'hook-runner', nkeySeed, hostName: 'second' });
  await using _leader = await other.serve(
    { name: 'hook-runner', version: VERSION, description: 'leads too' },
    [],
  );
  await waitForFinding('leaders', /2 hook-runners lead at once, on first and second/u);
});

test('a service reads the certificate that its NATS server presents', async () => {
  const { certFile, keyFile } = issueCertExpiringIn(3);
  await using nats = await startTestNats({
    configText: `tls { cert_file: "${certFile}", key_file: "${keyFile}" }`,
  });
  const servers = parseTlsServers('NATS', nats.url, 4222).map((server) => ({ ...server, greets: true }));
  const read = createVitalsReader({ servers, certificateFiles: [ca.certFile] });
  await waitUntilPasses('both certificates', async () => {
    const { certificates = [] } = await read();
    assert.deepEqual(
      certificates.map(({ name, ends_at_ms }) => [name, Math.round((ends_at_ms - Date.now()) / DAY_MS)]),
      [
        ['Own CA', 30],
        [`NATS at 127.0.0.1:${nats.port}`, 3],
      ],
    );
  });
});

test('a full disk, and a NATS that stores nothing afterwards', { skip: skipWithoutMount() }, async () => {
  const filler = path.join(dir, 'filler');
  const fill = async (freeBytes: number) => {
    await rm(filler, { force: true });
    const { bavail, bsize } = await statfs(dir);
    await writeFile(filler, Buffer.alloc(bavail * bsize - freeBytes)).catch(() => {});
  };
  await fill(24 * MIB);
  for (const service of ['pillar-api', 'audit-sink', 'crypto-kms', 'hook-runner'])
    await waitForFinding('disk', new RegExp(`The disk of ${service} on \\S+ has 2\\d MiB free`, 'u'));
  await fill(32 * 1024);
  const large = jetstream(await connectAs('pillar-api')).publish(
    auditSubject('pillar-api'),
    Buffer.alloc(MIB / 2),
  );
  await assert.rejects(large);
  await rm(filler);
  const write = () => admin('POST /pillars', { tgt_type: 'root', name: `n${Date.now()}`, value: 1 });
  assert.equal((await write()).status, 503);
  await waitForFinding('storing', /NATS stores nothing in AUDIT\..*restart colonnade-nats/u);
  await waitForStatusProblem(/NATS stores nothing in AUDIT\..*restart colonnade-nats/u);
  await stack.nats.restart();
  await waitUntilPasses('the test to reconnect', () =>
    Promise.all([provisioner.ping(), streams.info('EVENTS')]),
  );
  await waitUntilPasses('a write', async () => assert.equal((await write()).status, 201));
  await waitUntilCleared(/stores nothing|disk|is unreachable|is not responding|does not answer/u);
});

test('the reader of the second audit log, and every stream that refuses messages when it is full', async () => {
  await provisioner.provisionStreams({ auditCopy: true, kmsState: true, maxAuditBytes: 64 * MIB });
  await admin('POST /pillars', { tgt_type: 'root', name: 'large', value: 'x'.repeat(1000) });
  await waitForFinding(
    'reader',
    /No audit-sink is writing the copy of the audit log\. Start the audit-sink with AUDIT_LOG_COPY/u,
  );
  await waitForStatusProblem(/AUDIT\/copy has no active reader/u);
  const writes = [
    // Check this subject first, because audit-sink turns the next message into a dead letter, which must not arrive
    // while the stream is shrunk.
    ['audit-sink', auditDeadSubject('file')],
    ['pillar-api', auditSubject('pillar-api')],
    ['crypto-kms', KMS_READ_BARRIER_SUBJECT],
    ['crypto-kms', `${KMS_USED_GRANTS_PREFIX}.one`],
    ['pillar-api', taskStateSubject('one')],
    ['pillar-api', `${SHARED_FILES_PREFIX}.one`],
  ] as const;
  const filled: string[] = [];
  for (const [user, subject] of writes) {
    const { stream } = await jetstream(await connectAs(user)).publish(subject, Buffer.alloc(MIB / 2));
    await shrinkStream(stream, 0.8);
    filled.push(stream);
  }
  await waitUntilPasses('events', async () => assert.ok((await streams.info('EVENTS')).state.bytes > 0));
  await shrinkStream('EVENTS', 1);
  await admin('POST /pillars', { tgt_type: 'root', name: 'waits', value: 1 });
  for (const name of [...filled, 'EVENTS'])
    await waitForFinding('stream', new RegExp(`The stream ${name} is \\d+ % full`, 'u'));
  await waitForFinding('outbox', /An event has waited \d+ s for NATS/u);
});

test('a stream that NATS has lost', async () => {
  await stack.nats.kill('SIGKILL');
  await rm(path.join(dir, 'nats/jetstream/jetstream/COLONNADE/streams/EVENTS_DEAD'), { recursive: true });
  await stack.nats.restart();
  await waitForFinding('provisioned', /NATS lacks EVENTS_DEAD/u);
});
