// Warnings, exit codes and piped output that scripts depend on.
import assert from 'node:assert/strict';
import { chmod, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { after, test } from 'node:test';
import { createApiClient, type Stack, startStack } from '@colonnade/embedded';
import { createBundledCli } from '@colonnade/test-support/cli/harness';
import { createFaultyHost } from '@colonnade/test-support/faulty-host';
import { createEstateWriter } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain } from '@colonnade/value';

const LONG_WAIT = { limitMs: 60_000, everyMs: 1000 };
const SETTINGS = { HISTORY_KEEP_DAYS: '1', GENERATION_DEBOUNCE_MS: '50', REQUEST_BUDGET_MS: '30000' };
/** pillar-api gives up on a warning about references after two seconds, and a busy machine can take longer. */
const LONGER_TIMEOUTS = 'const { timeout } = AbortSignal; AbortSignal.timeout = (ms) => timeout(10 * ms);';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const dir = resources.use(await tempDir('script-results')).path;
const host = resources.use(await createFaultyHost(dir, {}));
const cli = resources.use(await createBundledCli());
const preload = path.join(dir, 'longer-timeouts.cjs');
await writeFile(preload, LONGER_TIMEOUTS);
host.env.NODE_OPTIONS += ` --require=${JSON.stringify(preload)}`;
const start = (env = {}) => startStack({ dir, report() {}, env: { ...host.env, ...SETTINGS, ...env } });
let stack: Stack = await start();
resources.defer(() => stack[Symbol.asyncDispose]());

const api = () => createApiClient(stack.api.url, stack.secrets.adminToken);
const getCliEnv = () => ({ COLONNADE_URL: stack.api.url, COLONNADE_TOKEN: stack.secrets.adminToken });

async function run(line: string, expectedCode = 0, env = {}) {
  const result = await cli.pipe(line.split(' '), { env: { ...getCliEnv(), ...env } });
  assert.equal(result.code, expectedCode, `${line}\n${result.stdout}${result.stderr}`);
  return result;
}

const runJson = async (line: string) => JSON.parse((await run(`${line} --json`)).stdout);

/** Repeats the command until it has read NATS's streams in time, and the hooks have caught up. */
function runHealth() {
  return waitFor(
    'a report with idle readers',
    async () => {
      const result = await run('health');
      assert.doesNotMatch(
        result.stdout,
        /NATS is unreachable|stream is not responding|^EVENTS\S+ +[1-9]\d* waiting/mu,
      );
      return result;
    },
    LONG_WAIT,
  );
}

/** Under load, `--wait` can report a later generation, which a delayed event has started for other minions. */
function runGeneration() {
  return waitFor(
    'a generation that includes web-9',
    async () => {
      const result = await cli.pipe(['generation', 'run', '--wait'], { env: getCliEnv() });
      assert.match(result.stdout, /web-9/u);
      return result;
    },
    LONG_WAIT,
  );
}

async function addReference(collection: string, name: string, target: string): Promise<void> {
  await createEstateWriter(api()).collection(collection);
  const pillar = { tgt_type: 'collection', tgt_id: collection, name, outline: { '!ref': target } };
  await api().call('POST', '/pillars?force=true', fromPlain(pillar));
}

await run('master create east');
for (const id of ['web-1', 'web-2', 'web-9']) await run(`minion set east ${id}`);
await addReference('shop', 'url', 'port');
await addReference('unplaced', 'colonnade_stop/top', 'colonnade_stop:place this host');
const { pid } = await runJson('pillar create port --minion web-1 --value 80');

async function countVersions(): Promise<number | undefined> {
  const { value } = await api().call('GET', `/pillars/${pid}/versions`);
  return (value as { items?: unknown[] }).items?.length;
}

test('a membership that resolves its references gets no warning', async () => {
  assert.doesNotMatch((await run('minion add east web-1 --collection shop')).stderr, /warning/u);
});

test('a membership, a rule or a parent that breaks a reference is saved with a warning', async () => {
  const warning = /this breaks references: url.*web-2/u;
  const added = await run('minion add east web-2 --collection shop');
  const removed = await run('minion remove east web-2 --collection shop --yes');
  assert.match(added.stderr, warning);
  assert.doesNotMatch(removed.stderr, /breaks/u);

  const rule = fromPlain({ all: [{ field: 'minion_id', op: 'eq', value: 'web-2' }] });
  const { etag } = await runJson('collection get shop');
  const { value } = await api().call('PUT', '/collections/shop/rule', rule, { 'if-match': etag });
  await run('collection rule delete shop --yes');
  assert.match(String((value as { warnings?: string[] }).warnings), warning);

  const copied = await run('minion add east web-2 --like web-1');
  await run('minion remove east web-2 --collection shop --yes');
  assert.match(copied.stderr, warning);

  await run('collection create eu');
  await run('minion add east web-2 --collection eu');
  const moved = await run('collection set eu --parent shop');
  await run('minion remove east web-2 --collection eu --yes');
  assert.match(moved.stderr, warning);
});

test("a master's new environment that breaks a reference is saved with a warning", async () => {
  await run('master create west --env lab');
  const pillar = { tgt_type: 'root', env: 'lab', name: 'dsn', outline: { '!ref': 'zone' } };
  await api().call('POST', '/pillars?force=true', fromPlain(pillar));
  const added = await run('master set east --env lab');
  const removed = await run('master set east --clear-envs --yes');
  await run('pillar delete dsn --env lab --yes');
  await run('master delete west --yes');
  assert.match(added.stderr, /this breaks references: dsn/u);
  assert.doesNotMatch(removed.stderr, /breaks/u);
});

test('the warning names no pillar or minion to a scoped editor', async () => {
  const scoped_roles = [{ role: 'editor', collections: ['shop', 'us'] }];
  await createEstateWriter(api()).collection('us');
  const { value } = await api().call('POST', '/tokens', { sub: 'team', scoped_roles });
  const env = { COLONNADE_TOKEN: (value as { token?: string }).token };
  await run('minion add east web-2 --collection us');
  try {
    const { stderr } = await run('collection set us --parent shop', 0, env);
    assert.match(stderr, /this breaks references: one or more in other pillars\. For details, ask/u);
    assert.doesNotMatch(stderr, /url|port|web-2/u);
  } finally {
    await run('minion remove east web-2 --collection us --yes');
  }
});

test('a stopped host fails the generation', async () => {
  await run('minion add east web-9 --collection unplaced');
  const { code, stdout } = await runGeneration();
  assert.equal(code, 5);
  assert.match(stdout, /web-9 .*place this host/u);
});

test('piped health lists idle readers', async () => {
  assert.match((await runHealth()).stdout, / 0 waiting/u);
});

test('two days later', async (t) => {
  await run('pillar set port --minion web-1 --value 81');
  assert.deepEqual(await runJson('retention run --yes'), { removed: 0, finished: true });
  const { rootKeyFile, busNkeyFiles } = stack.secrets;
  for (let count = 1; count < 16; count++)
    await api().call('POST', '/masters/east/tokens', { token_lifetime_s: 600n });
  await stack[Symbol.asyncDispose]();
  {
    // A backup leaves out this table.
    using db = new DatabaseSync(stack.storePath);
    db.exec('DELETE FROM reports');
  }
  await host.advanceTime(2 * 86_400_000);
  stack = await start({ UNWATCHED_PATHS: rootKeyFile });
  await rm(rootKeyFile);
  await rm(busNkeyFiles['crypto-kms']);
  await chmod(path.join(stack.hooksDir, 'policy-generation-failed', '50-salt-refresh-pillar'), 0o644);
  const waitForProblem = (name: string) =>
    waitFor(
      name,
      async () => (await runJson('health')).problems.find(({ check }: { check: string }) => check === name),
      LONG_WAIT,
    );

  await t.test(
    'retention says that it is paused, and removes versions once the date is confirmed',
    async () => {
      assert.match((await run('retention run --yes')).stderr, /warning: .*did not look for.*--trust-date/u);
      assert.partialDeepStrictEqual(await runJson('retention run --yes'), { removed: 0, paused: true });
      assert.equal(await countVersions(), 2);
      assert.equal((await runJson('retention run --yes --trust-date')).paused, undefined);
      assert.equal(await countVersions(), 1);
    },
  );

  await t.test('a file in UNWATCHED_PATHS may be removed, but another is still missed', async () => {
    const { title, detail } = await waitForProblem('restart');
    assert.match(title, /crypto-kms.* lost 1 file /u);
    assert.ok(detail.startsWith(busNkeyFiles['crypto-kms']), detail);
  });

  await t.test('a skipped refresh hook is a warning', async () => {
    const isReported = async () => /50-salt-refresh-pillar/u.test(String((await runJson('health')).warnings));
    await waitFor('the warning', isReported, LONG_WAIT);
  });

  await t.test("a master's tokens of unknown expiry are kept, but only the others count", async () => {
    const { token_ids: oldIds } = await runJson('master get east');
    assert.doesNotMatch(JSON.stringify(await runJson('health')), /of its 16 tokens/u);
    for (let count = 0; count < 16; count++) await api().call('POST', '/masters/east/tokens', {});
    assert.match((await run('master token create east', 5)).stderr, /at most 16 tokens/u);
    assert.deepEqual((await runJson('master get east')).token_ids.slice(0, -16), oldIds);
  });
});
