import assert from 'node:assert/strict';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { after, test } from 'node:test';
import { connectBus } from '@colonnade/bus';
import {
  buildMasterAclRules,
  estateRecordRequestOutcomes,
  type HealthReport,
  LIMITS,
  masterRedisUser,
  startCall,
} from '@colonnade/contracts';
import { createMasterRedisUser } from '@colonnade/embedded';
import { openSqliteStore } from '@colonnade/estate-store';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import { areGenerationsIdle } from '@colonnade/test-support/generations-idle';
import { createHealthClient } from '@colonnade/test-support/health';
import {
  createToken,
  IF_ABSENT,
  IF_MATCH_ANY,
  type JsonRow,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fetchHealthAsDoctorWarnings } from '../../packages/deploy/src/health-problems.ts';
import type { Installation } from '../../packages/deploy/src/installation.ts';

const LONG_WAIT = { limitMs: 120_000, everyMs: 250 };

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const world = resources.use(
  await startTestStack({ syncAlways: true, env: { GENERATION_DEBOUNCE_MS: '50' } }),
);
const { stack } = world;
const admin = { token: stack.secrets.adminToken, url: stack.api.url };
const estate = createEstateWriter(world.api);
const bridge = world.bridge(await world.addMaster('lab'));
const { fetchProblemText, waitForFinding } = createHealthClient(admin.url, admin.token);

const waitUntilPasses = (description: string, assertion: () => Promise<unknown>) =>
  waitFor(description, () => assertion().then(() => true), LONG_WAIT);
const waitUntilCleared = (line: RegExp) =>
  waitUntilPasses(`no ${line}`, async () => assert.doesNotMatch(await fetchProblemText(), line));
const waitUntilIdle = () => waitFor('the generations to end', () => areGenerationsIdle(world.api), LONG_WAIT);
const readHealth = async () => (await sendOk(admin, 'GET /health')) as unknown as HealthReport;
const refresh = (minionId: string) =>
  waitUntilPasses(`a pillar for ${minionId}`, async () =>
    assert.ok((await bridge.requestPillar({ minionId, pillarenv: 'auto' })).ok),
  );

/** Waits until exactly these minions are in a state other than `current`. */
const waitForStates = (expected: Record<string, string>) =>
  waitUntilPasses(JSON.stringify(expected), async () => {
    const items = (await sendOk(admin, 'GET /minions?state=behind,failed,rejected,unknown'))
      .items as JsonRow[];
    assert.deepEqual(Object.fromEntries(items.map(({ id, state }) => [id, state])), expected);
  });

/** Refreshes the minions as Salt would after a generation, until all are current. */
const refreshUntilCurrent = (...minions: string[]) =>
  waitUntilPasses('all minions to be current', async () => {
    for (const id of minions) await refresh(id);
    assert.ok(await areGenerationsIdle(world.api));
    assert.deepEqual((await sendOk(admin, 'GET /minions?state=behind,failed,rejected,unknown')).items, []);
  });

function tryRun(line: string, token = admin.token) {
  const env = { HOME: stack.dir, COLONNADE_URL: admin.url, COLONNADE_TOKEN: token };
  return runInProcess(line.split(' '), { env, cwd: stack.dir });
}

async function run(line: string): Promise<string> {
  const { code, stdout, stderr } = await tryRun(line);
  assert.equal(code, 0, stderr);
  return stdout;
}

test("only a changed collection's members fall behind, and each is current after its refresh", async () => {
  await estate.collection('web');
  await estate.minion('lab', 'db-1', []);
  for (const id of ['web-1', 'web-2']) await estate.minion('lab', id, ['web']);
  await waitForStates({ 'db-1': 'unknown', 'web-1': 'unknown', 'web-2': 'unknown' });
  assert.equal((await readHealth()).minions?.last_served_at, null);
  await waitFor('a generation', async () => (await run('generation run --wait')) !== '', LONG_WAIT);
  await refreshUntilCurrent('db-1', 'web-1', 'web-2');

  await estate.pillar({ tgt_type: 'collection', collection_id: 'web' }, 'port', 80n);
  await waitForStates({ 'web-1': 'behind', 'web-2': 'behind' });
  await waitUntilPasses('the counts', async () =>
    assert.match(await run('health'), /^problems +0\n.*\nminions +1 current, 2 behind\n/su),
  );
  await waitUntilPasses('two pages', async () => {
    const first = await sendOk(admin, 'GET /masters/lab/minions?state=behind&limit=1');
    const second = await sendOk(
      admin,
      `GET /masters/lab/minions?state=behind&limit=1&cursor=${first.next_cursor}`,
    );
    const ids = [first, second].flatMap(({ items }) => (items as JsonRow[]).map(({ id }) => id));
    assert.deepEqual([ids, second.next_cursor], [['web-1', 'web-2'], null]);
  });
  await refresh('web-1');
  await waitForStates({ 'web-2': 'behind' });
  await waitUntilPasses('the list', async () =>
    assert.match(
      await run('minion list --state behind,failed'),
      /^MASTER.*\nlab +web-2 .* behind .* lacks generation 20\S+\n$/u,
    ),
  );
  await refresh('web-2');
  await waitForStates({});
  assert.equal((await sendAs(admin, 'GET /minions?state=late')).status, 422);
});

test('an empty list of states succeeds only if there were minions to judge', async () => {
  await estate.collection('empty');
  await estate.collection('new');
  await estate.minion('lab', 'new-1', ['new']);
  const scoped_roles = [{ role: 'viewer', collections: ['web'] }];
  const team = String((await sendOk(admin, 'POST /tokens', { sub: 'team', scoped_roles })).token);
  for (const [options, expectedCode, note, token] of [
    ['--state failed --collection web', 0, /^$/u],
    ['--state failed --collection wbe', 3, /no such collection.*did you mean web/u],
    ['lba --state failed', 3, /master/u],
    ['--state failed --collection empty', 3, /no minion matches/u],
    ['--state failed --search wbe', 3, /no minion matches/u],
    ['--state failed', 4, /scoped role/u, team],
    ['--state behind --collection new', 0, /^warning: .*unknown/u],
    ['--collection wbe', 0, /^warning: .*no such collection/u],
    ['--collection web', 0, /^warning: .*scoped role/u, team],
    ['--collection empty', 0, /^$/u],
  ] as const) {
    const { code, stderr } = await tryRun(`minion list ${options}`, token);
    assert.equal(code, expectedCode, `${options}: ${stderr}`);
    assert.match(stderr, note, options);
  }
  await waitUntilIdle();
  await sendOk(admin, 'DELETE /masters/lab/minions/new-1', undefined, IF_MATCH_ANY);
});

test('a vetoed minion is named until it is accepted, despite other changes and a restart of everything', async () => {
  await run('master set lab --serve generation');
  const hook = path.join(stack.hooksDir, 'policy-generation-node-ready', '10-veto');
  await mkdir(path.dirname(hook), { recursive: true });
  await writeFile(hook, '#!/bin/sh\n[ "$RUDDER_NODE_ID" != db-7 ] || exit 3\n', { mode: 0o755 });
  await estate.minion('lab', 'db-7', []);
  const problemPattern = /One minion keeps its old policies\..* lab\/db-7 /u;
  await waitForFinding('rejected', problemPattern);
  // Otherwise the next change could share a generation with db-7, which would fail too.
  await waitUntilIdle();
  assert.doesNotMatch(await fetchProblemText(), /old policies.*old policies/su);
  await estate.pillar({ tgt_type: 'minion', minion_id: 'web-1', master: 'lab' }, 'own', 1n);
  await waitUntilCleared(/The last generation failed|The hook 10-veto/u);
  assert.match(await fetchProblemText(), problemPattern);

  const processes = [stack.nats, stack.kms, stack.sink, stack.api, stack.hooks, ...stack.mergers];
  for (const part of processes) await part.kill('SIGKILL');
  await stack.nats.restart();
  await Promise.all(processes.slice(1).map((part) => part.restart()));
  await waitForFinding('rejected', problemPattern);
  assert.notEqual((await readHealth()).minions?.last_served_at, null);
  assert.match(await run('minion get lab db-7'), /\nstate +rejected\n/u);

  await rm(hook);
  await waitUntilPasses('a generation', () => sendOk(admin, 'POST /generations'));
  await waitUntilCleared(/db-7/u);
  await refreshUntilCurrent('db-1', 'db-7', 'web-1', 'web-2');
  await run('master set lab --serve live');
});

test('a held inventory fails its minion, with the cause, until its next request succeeds', async () => {
  const buildInventory = (name: string) => ({ master: 'lab', minion_id: 'web-1', os: { name } });
  const { token } = await sendOk(admin, 'POST /tokens', { sub: 'sender', inventories_of: 'lab' });
  const sender = { ...admin, token };
  await estate.collection('bsd');
  await sendOk(
    admin,
    'PUT /collections/bsd/rule',
    { all: [{ field: 'os.name', op: 'eq', value: 'FreeBSD' }] },
    IF_MATCH_ANY,
  );
  await sendOk(sender, 'POST /inventories', buildInventory('Debian'));
  await createToken(admin, 'lead', 'viewer');
  const viewer = await createToken(admin, 'viewer', 'viewer');
  await sendOk(admin, 'PUT /protections/prod', { collection: 'web', approvers: ['lead'] }, IF_ABSENT);
  await refreshUntilCurrent('db-1', 'db-7', 'web-1', 'web-2');

  assert.equal(
    (await sendAs(viewer, 'POST /inventories', { ...buildInventory('x'), minion_id: 'db-1' })).status,
    403,
  );
  const { status, detail } = await sendAs(sender, 'POST /inventories', buildInventory('FreeBSD'));
  assert.equal(status, 409);
  await waitForStates({ 'web-1': 'failed' });
  await waitForFinding(
    'failed_minions',
    /Requests are refused for 1 minion\. lab\/web-1: .*colonnade protection trust prod sender:inventories/u,
  );
  const { error } = await sendOk(admin, 'GET /masters/lab/minions/web-1');
  assert.deepEqual(error, { code: 'conflict', message: `its inventory was refused: ${detail}` });
  await refreshUntilCurrent('web-1');
  await waitUntilCleared(/web-1/u);
});

test('100,000 outcomes for unregistered IDs add no rows, and a deleted minion loses its row', async () => {
  const logger = { info() {}, warn() {}, error() {} };
  const nkeySeed = stack.secrets.busNkeys['pillar-merger'].seed;
  await using bus = await connectBus({
    servers: stack.nats.url,
    user: 'pillar-merger',
    nkeySeed,
    name: 'test',
    logger,
  });
  const refused = {
    master: 'lab',
    at_ms: Date.now(),
    fault: 'refusal',
    code: 'unauthorized',
    reason: '',
  } as const;
  for (let offset = 0; offset < 100_000; offset += LIMITS.pageRows) {
    const outcomes = Array.from({ length: LIMITS.pageRows }, (_, i) => ({
      ...refused,
      id: `stranger-${offset + i}`,
    }));
    await bus.request(estateRecordRequestOutcomes, { outcomes, served: [] }, startCall(60_000));
  }
  await sendOk(admin, 'DELETE /masters/lab/minions/db-7', undefined, IF_MATCH_ANY);
  using db = new DatabaseSync(stack.storePath, { readOnly: true });
  const ids = db
    .prepare('SELECT id FROM minion_states')
    .all()
    .map(({ id }) => id);
  assert.deepEqual(ids, ['db-1', 'web-1', 'web-2']);
});

test('after a restore, the old states are ignored and every minion is compiled again', async () => {
  const beganAt = new Date().toISOString();
  const stopped = [...stack.mergers, stack.api];
  for (const service of stopped) await service.kill('SIGTERM');
  const restored = await openSqliteStore({ path: stack.storePath, newIncarnation: true });
  await restored[Symbol.asyncDispose]();
  for (const service of stopped.toReversed()) await service.restart();
  assert.equal((await readHealth()).minions?.last_served_at, null);
  await refresh('db-1');
  await waitForStates({ 'web-1': 'unknown', 'web-2': 'unknown' });
  // A generation reports before it is listed.
  await waitUntilIdle();
  // The last generation may be a retry, because the mergers started after pillar-api.
  const newGenerations = ((await sendOk(admin, 'GET /generations')).items as JsonRow[]).filter(
    ({ id }) => String(id) > beganAt,
  );
  const generations = await Promise.all(
    newGenerations.map(({ id }) => sendOk(admin, `GET /generations/${id}`)),
  );
  assert.match(generations.map(({ causes }) => causes).join(), /to learn every minion's state/u);
});

test('a master whose Redis password was changed is named until it is served again', async () => {
  const credentials = await world.addMaster('west');
  await estate.minion('west', 'app-1', []);
  const requestPillar = async () => {
    await using client = world.bridge(credentials);
    return await client.requestPillar({ minionId: 'app-1', pillarenv: 'auto' });
  };
  await createMasterRedisUser(stack.redis, { ...credentials, redisAclRules: ['resetpass', '>changed'] });
  await waitUntilPasses('the problem', async () => {
    await assert.rejects(requestPillar);
    assert.match(await fetchProblemText(), /Redis refuses the password of the master west\./u);
  });
  await waitForFinding('locked_out', /master west/u);
  await createMasterRedisUser(stack.redis, credentials);
  await waitUntilPasses('a pillar', async () => assert.ok((await requestPillar()).ok));
  await waitUntilCleared(/master west/u);
});

test('a master that keeps asking is named until it is registered', async () => {
  // After a total loss, Redis has the master's user again, but nothing knows the master or its token.
  const credentials = {
    master: 'lost',
    token: 'unknown',
    redisUser: masterRedisUser('lost'),
    redisPassword: 'kept',
    redisAclRules: buildMasterAclRules('lost', 'kept'),
  };
  await createMasterRedisUser(stack.redis, credentials);
  const client = world.bridge(credentials);
  await waitUntilPasses('the problem', async () => {
    await assert.rejects(client.requestPillar({ minionId: 'app-1', pillarenv: 'auto', ttlMs: 1000 }));
    assert.match(await fetchProblemText(), /master lost keeps asking.*backup restore/su);
  });
  const site = Promise.resolve({ apiToken: admin.token } as Installation);
  await waitUntilPasses("doctor's warning", async () =>
    assert.match(
      JSON.stringify(await fetchHealthAsDoctorWarnings(admin.url, site)),
      /master lost keeps asking/u,
    ),
  );
  await world.addMaster('lost');
  await waitUntilCleared(/master lost keeps asking/u);
});
