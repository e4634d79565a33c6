import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { after, before, test } from 'node:test';
import { connectBus } from '@colonnade/bus';
import { createApiClient } from '@colonnade/embedded';
import { buildAuditEvent, publish } from '@colonnade/test-support/audit/sink';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, toPlain } from '@colonnade/value';
import { getLogFileNames } from '../../packages/audit-log/src/index.ts';

const NOTICE = /warning: the full audit log begins at \S+\. Before that, only changes, reveals .* back to 2/u;
const SEARCH = ['--name', 'db_password', '--since', '30d'];

let world: TestStack;
before(async () => {
  // Only the size of a file differs from the defaults.
  world = await startTestStack({ env: { AUDIT_LOG_MAXSIZE: '1', REQUEST_BUDGET_MS: '30000' } });
});
after(() => world[Symbol.asyncDispose]());

function colonnade(...args: string[]) {
  const { api, secrets, dir, auditLog } = world.stack;
  const env = { COLONNADE_URL: api.url, COLONNADE_TOKEN: secrets.adminToken, COLONNADE_AUDIT_LOG: auditLog };
  return runInProcess(args, { cwd: dir, env: { ...env, XDG_CONFIG_HOME: dir } });
}

async function post(url: string, body?: object, api = world.api) {
  const { value = null } = await api.call('POST', url, body && fromPlain(body));
  return toPlain(value) as { pid: string; token: string };
}

/** Records publishes of events until the default number of files has been exceeded. */
async function flood(): Promise<void> {
  const { nats, secrets, auditLog } = world.stack;
  const logger = { info() {}, warn() {}, error() {} };
  const login = { servers: nats.url, nkeySeed: secrets.busNkeys['pillar-api'].seed, name: 'test', logger };
  await using bus = await connectBus({ ...login, user: 'pillar-api' });
  const event = { verb: 'create', objectRef: { resource: 'events' }, responseStatus: { code: 202 } };
  for (let i = 0; i < 103; i += 1)
    await publish(bus, buildAuditEvent(`publish-${i}`, { ...event, userAgent: 'x'.repeat(530_000) }));
  const isPruned = async () =>
    (await colonnade('audit', 'tail', '--once', '--audit-id', 'publish-102', '--lines', '1')).stdout !== '' &&
    (await getLogFileNames(auditLog).listRotated()).length === 100;
  await waitFor('the removal of the oldest files', isPruned, { limitMs: 120_000 });
}

test('a reveal and a lookup outlive 100 files of events, and every search says how far back the log goes', async () => {
  const secret = { tgt_type: 'root', name: 'db_password', value: 'hunter2', is_secret: true };
  const { pid } = await post('/pillars', secret);
  const { token } = await post('/tokens', { sub: 'bob', roles: ['admin'] });
  await post(`/pillars/${pid}/reveal`, undefined, createApiClient(world.stack.api.url, token));
  await post('/pillars', {
    tgt_type: 'root',
    name: 'colonnade_secret/db',
    outline: { '!secret': 'x' },
    hidden: true,
  });
  const bridge = world.bridge(await world.addMaster('salt'));
  await createEstateWriter(world.api).minion('salt', 'web1', []);
  const lookUp = () => bridge.requestPillar({ minionId: 'web1', pillarenv: 'base', secret: 'db' });
  await waitFor('a lookup', async () => (await lookUp()).ok, { limitMs: 60_000 });
  const listBefore = await waitFor('the log', async () => {
    const result = await colonnade('audit', 'list', ...SEARCH);
    return result.stderr === '' && result.stdout.includes('bob') ? result : undefined;
  });
  const findBefore = await colonnade('audit', 'find', '--table', ...SEARCH);
  assert.equal(findBefore.stderr, '');

  await flood();
  for (const [args, expected] of [
    [['list'], listBefore],
    [['find', '--table'], findBefore],
  ] as const) {
    const { code, stdout, stderr } = await colonnade('audit', ...args, ...SEARCH);
    assert.deepEqual([code, stdout], [0, expected.stdout]);
    assert.match(stderr, NOTICE);
    assert.equal(
      (await colonnade('audit', ...args, '--name', 'x', '--since', new Date().toISOString())).stderr.includes(
        'warning',
      ),
      false,
    );
  }
  assert.match((await colonnade('audit', 'list', '--limit', '1')).stderr, NOTICE);
  assert.match((await colonnade('exposure', '--user', 'bob')).stdout, /db_password/u);
  const minionExposure = await colonnade('exposure', '--minion', 'salt/web1');
  assert.match(minionExposure.stdout, /looked-up/u);
  assert.match(minionExposure.stderr, /the full audit log begins at/u);
  const verification = await colonnade('audit', 'verify', '--offline', '--json');
  assert.equal(verification.code, 0, verification.stdout);
  assert.ok(JSON.parse(verification.stdout).kept_lines >= 4);
  assert.match((await colonnade('health', '--json')).stdout, /Changes and reveals are kept for longer/u);
});

test('without the kept records, verification fails, and searches no longer claim to have them', async () => {
  await rm(getLogFileNames(world.stack.auditLog).keptDir, { recursive: true });
  const { code, stdout } = await colonnade('audit', 'verify', '--offline');
  assert.equal(code, 8);
  assert.match(stdout, /kept_missing/u);
  for (const command of ['find', 'list']) {
    const result = await colonnade('audit', command, ...SEARCH);
    assert.equal(result.code, 0);
    assert.match(result.stderr, /begins at \S+, so earlier requests may be missing/u);
  }
});
