import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import { BRIDGE_PAYLOAD_FIELD, bridgeReplyKey, bridgeRequestKey } from '@colonnade/contracts';
import { createFaultyHost } from '@colonnade/test-support/faulty-host';
import { areGenerationsIdle } from '@colonnade/test-support/generations-idle';
import { createHealthClient } from '@colonnade/test-support/health';
import { type JsonRow, sendAs, sendOk } from '@colonnade/test-support/pillar-api/review-requests';
import { ensureVenv } from '@colonnade/test-support/python';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { Redis } from 'ioredis';

const LONG_WAIT = { limitMs: 120_000, everyMs: 500 };
const MINUTE_MS = 60_000;
const DRIVER = path.join(import.meta.dirname, 'report_driver.py');
const MINIONS = ['db', 'old', 'web'];

const python = await ensureVenv('cryptography', ['cryptography==50.0.2', 'redis==8.2.1'], '3.14');
const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const dir = resources.use(await tempDir('master-reports')).path;
const clock = resources.use(await createFaultyHost(dir, {}));
const world = resources.use(await startTestStack({ env: { ...clock.env, GENERATION_DEBOUNCE_MS: '50' } }));
const { stack } = world;
const admin = { token: stack.secrets.adminToken, url: stack.api.url };
const estate = createEstateWriter(world.api);
const health = createHealthClient(admin.url, admin.token);
const lab = await world.addMaster('lab');
const other = await world.addMaster('other');
const { host: redisHost, port } = stack.redis;
const login = { host: redisHost, port, username: lab.redisUser, password: lab.redisPassword };
let aheadMs = 0;

type Step = { options?: object; aheadMs?: number; ask?: string; marks?: Record<string, string> };

/** Runs the real module on the host `a`, which seals its messages, or on `b`, which doesn't. */
async function run(
  host: string,
  { options, ...step }: Step = {},
): Promise<{ behind?: string[]; error?: string }> {
  const bridge_key = host === 'a' ? stack.secrets.bridgeKey?.publicKey : undefined;
  const colonnade = { ...login, master: 'lab', token: lab.token, budget_ms: 10_000, bridge_key, ...options };
  const opts = { id: host, cachedir: path.join(dir, host), pki_dir: path.join(dir, host), colonnade };
  const { stdout } = await promisify(execFile)(python, [DRIVER, JSON.stringify({ aheadMs, opts, ...step })]);
  return JSON.parse(stdout);
}

const waitUntilPasses = (description: string, assertion: () => Promise<unknown>) =>
  waitFor(description, () => assertion().then(() => true), LONG_WAIT);
const runUntilSuccess = (host: string, step?: Step) =>
  waitUntilPasses(`an answer for ${host}`, async () =>
    assert.equal((await run(host, step)).error, undefined),
  );
const getKeyPath = (host: string, id = '') => path.join(dir, host, 'minions', id);
const clearMarks = (host: string) =>
  rm(path.join(dir, host, 'colonnade-marks'), { recursive: true, force: true });
const fetchMinion = (id: string) => sendOk(admin, `GET /masters/lab/minions/${id}`);
const list = async (query: string) =>
  ((await sendOk(admin, `GET /minions?${query}`)).items as JsonRow[]).map(({ id }) => id);
const waitUntilListed = (query: string, ids: string[]) =>
  waitUntilPasses(query, async () => assert.deepEqual(await list(query), ids));
const waitForWarning = (line: RegExp) =>
  waitUntilPasses(String(line), async () => assert.match(await health.fetchWarningText(), line));

async function refreshAll(): Promise<void> {
  await waitFor('the generations to end', () => areGenerationsIdle(world.api), LONG_WAIT);
  for (const id of MINIONS) await runUntilSuccess('b', { ask: id });
  await waitUntilListed('state=current', MINIONS);
}

async function advanceMinutes(minutes: number): Promise<void> {
  aheadMs += minutes * MINUTE_MS;
  const dueMs = Date.now() + aheadMs;
  await clock.setClockAhead(aheadMs);
  await waitUntilPasses('the new date', async () =>
    assert.ok(Date.parse((await health.fetchReport()).at) >= dueMs),
  );
  // A listing makes the date guard see this step. Otherwise, two steps can look like one jump, which ages no minion.
  await list('unseen_s=1');
}

for (const host of ['a', 'b']) {
  await mkdir(getKeyPath(host), { recursive: true });
  // The other keys fill several pages, and Colonnade would not accept the last one's ID.
  for (const id of [...MINIONS, ...Array.from({ length: 600 }, (_, i) => `nöde-${i}`), 'x:y'])
    await writeFile(getKeyPath(host, id), `key of ${id}\n`);
}
for (const id of [...MINIONS, 'ssh-host']) await estate.minion('lab', id, []);
await estate.minion('other', 'old', []);
const minionSecret = await estate.pillar(
  { tgt_type: 'minion', master: 'lab', minion_id: 'old' },
  'pw',
  'first',
  true,
);

test('a minion is gone once both hosts lack its key, and an empty folder proves nothing', async () => {
  await refreshAll();
  for (const host of ['a', 'b']) await runUntilSuccess(host);
  await rm(getKeyPath('a', 'old'));
  await runUntilSuccess('a');
  assert.deepEqual(await list('gone=true'), []);

  await rm(getKeyPath('b'), { recursive: true });
  await mkdir(getKeyPath('b'));
  await runUntilSuccess('b');
  assert.deepEqual(await list('gone=true'), []);
  await waitForWarning(/lab lists no Salt keys on b@.*there are no accepted keys/u);

  for (const id of ['db', 'web']) await writeFile(getKeyPath('b', id), `key of ${id}\r\n`);
  await runUntilSuccess('b');
  assert.deepEqual([await list('gone=true'), await list('rekeyed=true')], [['old'], []]);
  await waitUntilListed('state=current', MINIONS);
  await waitUntilListed('state=current&gone=false', ['db', 'web']);
  assert.equal((await sendAs(admin, 'GET /minions?gone=yes')).status, 422);
});

test('only a request with an accepted key brings it back, and a new key warns until its secrets change', async () => {
  const before = await fetchMinion('old');
  await runUntilSuccess('a', { ask: 'old' });
  await waitUntilPasses('the request', async () =>
    assert.notEqual((await fetchMinion('old')).unseen_since, before.unseen_since),
  );
  assert.equal((await fetchMinion('old')).key_gone_since, before.key_gone_since);

  await writeFile(getKeyPath('a', 'old'), 'the key of another machine');
  await runUntilSuccess('a', { ask: 'old' });
  await waitUntilListed('gone=true', []);
  await runUntilSuccess('a');
  assert.deepEqual(await list('rekeyed=true'), ['old']);
  await waitForWarning(/Salt key of 1 minion has changed.*colonnade exposure --minion lab\/old/u);
  await world.api.call(
    'POST',
    `/pillars/${minionSecret.pid}/replace`,
    { value: 'second' },
    { 'if-match': minionSecret.etag },
  );
  assert.doesNotMatch(await health.fetchWarningText(), /Salt key/u);
  await waitUntilListed('state=behind', ['old']);
});

test('a malformed, oversized or unauthenticated report is refused, and changes no minion', async () => {
  const redis = new Redis({ ...login, enableReadyCheck: false });
  resources.defer(() => redis.disconnect());
  const summary = { causes: [], failures: [{ id: 'web', cause: 'timeout', age_ms: 0 }] };
  const valid = { v: 1, event: 'master_status', master: 'lab', host: 'c', token: lab.token, sent_at_ms: 1 };
  const send = async (change: object) => {
    const text = JSON.stringify({ ...valid, summary, ...change });
    const id = await redis.xadd(bridgeRequestKey('lab'), '*', BRIDGE_PAYLOAD_FIELD, text);
    return JSON.parse((await redis.blpop(bridgeReplyKey('lab', String(id)), 15))?.[1] ?? '{}').error?.code;
  };
  for (const [change, code] of [
    [{ keys: { accepted: [] } }, 'bad_request'],
    [{ keys: { accepted: [{ id: 'b' }, { id: 'a' }] } }, 'bad_request'],
    [{ keys: { up_to: 'a', accepted: [{ id: 'b' }] } }, 'bad_request'],
    [{ keys: { accepted: Array.from({ length: 2000 }, (_, i) => ({ id: `${1000 + i}` })) } }, 'bad_request'],
    [{ host: 'two\nlines' }, 'bad_request'],
    [{ master: 'other', token: other.token }, 'forbidden'],
    [{ token: other.token }, 'unauthorized'],
    [{ token: undefined }, 'unauthorized'],
  ] as const)
    await waitUntilPasses(code, async () => assert.equal(await send(change), code));
  assert.deepEqual([await list('state=failed'), await list('gone=true')], [[], []]);
});

test('each broken credential is named, until the host reports again', async () => {
  const missing = path.join(dir, 'missing');
  for (const [step, line] of [
    [{ options: { token: undefined, token_file: missing } }, /a@\S+ has no usable token.*unverified/u],
    [{ options: { token: undefined, identity_file: missing } }, /no valid identity.*master enrol lab/u],
    [{ options: { token: other.token } }, /expired, revoked or invalid token.*token create lab/u],
    [{ aheadMs: 10 * MINUTE_MS }, /clock that is more than five minutes off/u],
    [{ options: { buget_ms: 1 } }, /configuration of its host a@\S+: unknown option buget_ms/u],
    [{ marks: { web: 'inventory_token' } }, /grains of 1 minion.*--inventories-of lab/u],
  ] as const)
    await waitUntilPasses(String(line), async () => {
      await run('a', step);
      assert.match(await health.fetchProblemText(), line);
    });
  await health.waitForFinding('master_fault', /lab\/web: the master's host a@.* inventory_token_file/u);
  await clearMarks('a');
  await runUntilSuccess('a');
  assert.doesNotMatch(await health.fetchProblemText(), /reports that it cannot/u);
});

test("a minion fails when its master's clock is wrong, and an old mark doesn't undo a later success", async () => {
  await waitUntilPasses('the refusal', async () =>
    assert.equal((await run('a', { ask: 'db', aheadMs: -10 * MINUTE_MS })).error, 'expired'),
  );
  await waitUntilPasses('its state', async () =>
    assert.match(JSON.stringify((await fetchMinion('db')).error), /synchronize/u),
  );
  await refreshAll();
  await runUntilSuccess('a');
  assert.deepEqual(await list('state=failed'), []);
});

test('a lost refresh is handed back after ten minutes, and is a warning after an hour', async () => {
  await estate.pillar({ tgt_type: 'root' }, 'motd', 'hello');
  await waitUntilListed('state=behind', MINIONS);
  await waitUntilPasses('the refresh', async () => {
    const { lacks_generation: id } = await fetchMinion('web');
    assert.equal((await sendOk(admin, `GET /generations/${id}`)).refresh, 'notified');
  });
  await rm(getKeyPath('a', 'old'));
  await waitUntilPasses('nothing to repair', async () => assert.deepEqual((await run('a')).behind, []));
  await advanceMinutes(11);
  await waitUntilPasses('the repair', async () => assert.deepEqual((await run('a')).behind, ['db', 'web']));
  assert.doesNotMatch(await health.fetchWarningText(), /followed/u);
  await advanceMinutes(50);
  await waitForWarning(/No minion of the master lab has followed the refresh/u);
  // The merger dates the next requests, and accepts a sealed report only once it has the new date too.
  await runUntilSuccess('a');
  await refreshAll();
  assert.doesNotMatch(await health.fetchWarningText(), /followed/u);
  assert.deepEqual(await list('master=lab&unseen_s=3000'), ['ssh-host']);
});

test('a master that stops reporting is a problem, and its minions are no longer current', async () => {
  assert.equal((await run('a', { options: { password: 'wrong' } })).behind, undefined);
  await waitUntilPasses('the silence', async () => {
    await advanceMinutes(2);
    assert.match(await health.fetchProblemText(), /lab has stopped reporting.*no longer count as current/u);
  });
  assert.doesNotMatch(await health.fetchProblemText(), /master other/u);
  await waitUntilPasses('the answer', async () =>
    assert.equal((await health.fetchReport()).salt?.gets_pillars, 'no'),
  );
  assert.deepEqual([await list('state=current'), (await health.fetchReport()).minions?.current], [[], 0]);
  assert.ok((await fetchMinion('web')).master_silent_since);

  await runUntilSuccess('b');
  await waitUntilListed('state=current', MINIONS);
  await waitForWarning(/lab has sent no report from a@/u);
  await runUntilSuccess('a');
  assert.doesNotMatch((await health.fetchProblemText()) + (await health.fetchWarningText()), /master lab/u);
  await waitUntilPasses('the answer', async () =>
    assert.deepEqual((await health.fetchReport()).salt, { gets_pillars: 'yes' }),
  );
});
