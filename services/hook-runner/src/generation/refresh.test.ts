import assert from 'node:assert/strict';
import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import type { Auditor } from '@colonnade/audit';
import {
  estateListAffectedMinions,
  estateRecordGenerationVerdicts,
  estateTotals,
} from '@colonnade/contracts';
import { createLogger, createMetrics } from '@colonnade/service-kit';
import { tempDir } from '@colonnade/test-support/temp';
import { fromPlain } from '@colonnade/value';
import { readHookRunnerConfig } from '../config.ts';
import { prepareHookFolders } from '../prepare-folders.ts';
import { getRefreshFolder, sendRefreshes } from '../refresh-queue.ts';
import { createRunner } from '../runner.ts';
import { openRunStore, type RunStore } from '../store/run-store.ts';
import type { TouchedTarget } from '../store/touched-targets.ts';
import { createTelemetry } from '../telemetry.ts';
import { viewGenerationDetail, viewRuns } from '../views/history.ts';
import { reconcilePolicyFolders } from './check-folders.ts';
import { type GenerationDeps, runGeneration } from './generate.ts';
import { getInfoFilePaths } from './info-files.ts';
import { getPolicyFolders } from './policy-folders.ts';

const ID = '2026-01-31T12:00:00.000Z';
const FOLDER = 'policy-generation-finished';

/** A generation's touches, or something that happens before the next generation. */
type Round =
  | TouchedTarget[]
  | 'restart'
  | 'takeover'
  | 'veto'
  | 'power failure'
  | 'serve'
  | 'change'
  | 'rotate'
  | 'unrotate'
  | 'revert';
type Message = { generation?: string; touched?: { id?: string }; minions: unknown[] };

/** Gives a standby the rows that the leader has copied, and promotes it. */
async function takeOver(leader: RunStore, standby: RunStore): Promise<void> {
  standby.lineage.startReplica();
  await leader.rows.sendChanged(1000, async (rows) => standby.rows.apply(rows));
  standby.lineage.promote('standby');
}

/**
 * Runs one generation that updates east/a, with the shipped hooks plus the given ones, and then notifies the masters.
 * @param rounds that generation and any later ones
 */
async function generateWith(
  hooks: Readonly<Record<string, string | undefined>>,
  rounds: Round[] = [[{ kind: 'all' }]],
  env: Readonly<Record<string, string>> = {},
) {
  await using resources = new AsyncDisposableStack();
  const dir = resources.use(await tempDir('refresh')).path;
  const config = readHookRunnerConfig({
    HOOKS_DIR: path.join(dir, 'hooks.d'),
    HOOKS_STATE_DIR: dir,
    NATS_NKEY_SEED: 'unused',
    ...env,
  });
  await prepareHookFolders(config.hooksDir);
  await mkdir(getRefreshFolder(dir));
  const folder = path.join(config.hooksDir, FOLDER);
  for (const [name, script] of Object.entries(hooks)) {
    if (script !== undefined)
      await writeFile(path.join(folder, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    else await rename(path.join(folder, name), path.join(folder, `${name}.disabled`));
  }
  const store = resources.use(openRunStore(path.join(dir, 'hooks.sqlite')));
  if (rounds.includes('takeover')) {
    store.attach({ flush: async () => {}, policyBytes: () => 1_000_000, giveUpFailover: () => false });
    await store.rows.track(async function* () {});
  }
  const log: { namespace?: string }[] = [];
  const destination = { write: (line: string) => log.push(JSON.parse(line)) };
  const silent = createLogger({ service: 'hook-runner', level: 'fatal', destination });
  const telemetry = createTelemetry(silent, createMetrics('hook-runner'), 'info');
  const auditor = { begin: () => ({ completeBatched: async () => {} }) } as unknown as Auditor;
  const runner = createRunner(config, { store, auditor, telemetry, env: process.env });
  const refreshes: unknown[] = [];
  const estate = { isServed: false, a: 1, secrets: 1 };
  const request = (async (endpoint: unknown, message: Message) => {
    const id = message.touched?.id ?? 'a';
    const minion = { master: 'east', id, hostname: id, agent_type: 'salt', roles: [] };
    if (endpoint === estateListAffectedMinions) return { minions: [minion] };
    if (endpoint === estateTotals || endpoint === estateRecordGenerationVerdicts)
      throw new Error('a pillar-api of 0.1 does not answer');
    const lookups = estate.secrets === 0 ? {} : { colonnade: { secrets: String(estate.secrets) } };
    const pillar = fromPlain({ a: estate.a, ...lookups });
    const item = { ok: true, result: { pillar, secrets: [], ...(estate.isServed && { sources: [] }) } };
    if (message.generation === undefined) return { clock: 1, items: message.minions.map(() => item) };
    refreshes.push(message.minions);
    return {};
  }) as unknown as GenerationDeps['bus']['request'];
  const stop = new AbortController();
  let { generations } = store;
  const deps = { bus: { request }, store: generations, runner, telemetry };
  const vetoHook = path.join(config.hooksDir, 'policy-generation-node-ready', '10-veto');
  let generationCount = 0;
  let before: string | undefined;
  for (const round of rounds) {
    if (round === 'serve') estate.isServed = true;
    if (round === 'change') estate.a += 1;
    if (round === 'rotate') estate.secrets += 1;
    if (round === 'revert') Object.assign(estate, { a: 1, secrets: 1 });
    if (round === 'restart') generations.skippedRefreshes.clear();
    if (round === 'restart') generations.lookupRefreshes.clear();
    if (round === 'takeover') {
      const standby = resources.use(openRunStore(path.join(dir, 'standby.sqlite')));
      await takeOver(store, standby);
      generations = standby.generations;
      deps.store = generations;
    }
    if (round === 'unrotate') estate.secrets -= 1;
    if (round === 'veto') await writeFile(vetoHook, '#!/bin/sh\nrm "$0"; exit 1\n', { mode: 0o755 });
    if (round === 'power failure') {
      await rm(getPolicyFolders(config.stateDir, 'east', 'a').current, { recursive: true });
      await reconcilePolicyFolders(config, generations, telemetry, stop.signal);
    }
    if (typeof round === 'string') continue;
    generations.touch(round);
    const pending = generations.readPending();
    assert.ok(pending !== undefined);
    const id = new Date(Date.parse(ID) + generationCount++).toISOString();
    await runGeneration(pending, id, config, { ...deps, stop: { intake: stop.signal, hooks: stop.signal } });
    before ??= viewGenerationDetail({ id: ID }, generations).refresh;
    await sendRefreshes({ config, ...deps, dateGuard: { trustedNowMs: Date.now } }, stop.signal);
  }
  const after = () => viewGenerationDetail({ id: ID }, generations).refresh;
  if (before === 'waiting') assert.equal(after(), 'notified');
  const [run] = viewRuns({ limit: 1, event: FOLDER }, store).runs;
  const hookStatuses = run?.results.map(({ hook, status }) => `${hook} ${status}`);
  const hookMessages = run?.results.flatMap(({ message }) => (message === '' ? [] : [message]));
  const { failed, is_fully_queued: isFullyQueued } = viewGenerationDetail(
    { id: ID, check_queue: true },
    generations,
  );
  const lastId = generations.history(1)[0]?.id ?? '';
  const message = await readFile(getInfoFilePaths(dir).failure, 'utf8').catch(() => '');
  return {
    log,
    isFullyQueued,
    isLastFullyQueued: generations.isFullyQueued(generations.find(lastId) ?? assert.fail()),
    before,
    told: refreshes,
    isPending: generations.readPending() !== undefined,
    lastUpdatedCount: generations.history(1)[0]?.updatedCount,
    ran: hookStatuses,
    notRun: run?.not_run,
    said: hookMessages,
    failed,
    message,
    atEnd: store.history(1)[0],
  };
}

test("Salt is notified even if a user's hook fails, and the history lists the hooks that did not run", async () => {
  const { before, told, ran, notRun, said } = await generateWith({
    '10-notify': 'echo "no relay" >&2; exit 1',
    '60-after': 'exit 0',
  });
  assert.equal(before, 'waiting');
  assert.deepEqual(told, [['a']]);
  assert.deepEqual(ran, ['50-salt-refresh-pillar ok', '10-notify error']);
  assert.deepEqual(notRun, ['60-after']);
  assert.deepEqual(said, ['no relay']);
});

test('if the refresh hook itself fails, Salt is still notified and the other hooks run', async () => {
  const { told, ran } = await generateWith({ '50-salt-refresh-pillar': 'exit 1', '60-after': 'exit 0' });
  assert.deepEqual(told, [['a']]);
  assert.deepEqual(ran, ['50-salt-refresh-pillar error', '60-after ok']);
});

test('a refresh is not fully queued if a customized hook leaves out an updated minion', async () => {
  assert.equal((await generateWith({})).isFullyQueued, true);
  const { told, isFullyQueued } = await generateWith({
    '50-salt-refresh-pillar': 'echo east/canary > "$COLONNADE_REFRESH_DIR/$RUDDER_GENERATION_DATETIME"',
  });
  assert.deepEqual([told, isFullyQueued], [[['canary']], false]);
});

const MINION = { kind: 'minion', master: 'east', id: 'a' } as const;
const VOLATILE = { ...MINION, isVolatile: true };

test('a volatile grain gets a generation, but no refresh, and none counts as lost', async () => {
  const { before, told, isFullyQueued } = await generateWith({}, [[VOLATILE], [VOLATILE]]);
  assert.deepEqual([before, told, isFullyQueued], ['waiting', [], false]);
});

test("another change is refreshed once, even if a volatile grain's generation has already compiled it", async () => {
  const cases: TouchedTarget[][][] = [
    [[MINION, VOLATILE]],
    [[{ kind: 'all' }, VOLATILE]],
    [[VOLATILE], [MINION], [MINION]],
  ];
  for (const rounds of cases) assert.deepEqual((await generateWith({}, rounds)).told, [['a']]);
});

test("a change that a volatile grain's generation has compiled is still refreshed after a restart", async () => {
  assert.deepEqual((await generateWith({}, [[VOLATILE], 'restart', [MINION]])).told, [['a']]);
});

test('policies that are lost after a skipped refresh are rebuilt at startup', async () => {
  const { told, lastUpdatedCount } = await generateWith({}, [[VOLATILE], 'power failure', []]);
  assert.deepEqual([told, lastUpdatedCount], [[['a']], 1]);
});

test("a vetoed change is refreshed once, when a volatile grain's generation activates it", async () => {
  assert.deepEqual((await generateWith({}, ['veto', [MINION], [VOLATILE], [VOLATILE]])).told, [['a']]);
});

const ACCEPTS_FIRST = {
  '../policy-generation-node-ready/20-check': `grep -q '"a":1' "$RUDDER_POLICIES_DIRECTORY_NEW/pillar.json"`,
};
const REJECTED: Round[] = [[MINION], 'change', [MINION]];

test('a rejected minion is refreshed once for each change to its lookup secrets', async () => {
  const rounds: Round[] = ['serve', ...REJECTED, 'rotate', [MINION], [MINION], 'rotate', [MINION]];
  const { told, lastUpdatedCount, isLastFullyQueued } = await generateWith(ACCEPTS_FIRST, rounds);
  assert.deepEqual([told.length, lastUpdatedCount, isLastFullyQueued], [3, 0, true]);
});

test('a revert to the accepted pillar refreshes a minion only if it got other lookup secrets meanwhile', async () => {
  const countRefreshes = async (...rounds: Round[]) =>
    (await generateWith(ACCEPTS_FIRST, ['serve', ...REJECTED, ...rounds, 'revert', [MINION], [MINION]])).told
      .length;
  assert.equal(await countRefreshes(), 1);
  assert.equal(await countRefreshes('rotate', [MINION]), 3);
});

test('a rejected minion is refreshed once if a rotation is undone after a restart', async () => {
  const countRefreshes = async (...rounds: Round[]) =>
    (await generateWith(ACCEPTS_FIRST, ['serve', ...REJECTED, ...rounds, [MINION], [MINION]])).told.length;
  assert.equal(await countRefreshes('restart'), 1);
  assert.equal(await countRefreshes('rotate', [MINION], 'restart', 'unrotate'), 3);
});

test('a rejected minion is refreshed if its only lookup secret is deleted during a restart or a takeover', async () => {
  const countRefreshes = async (...rounds: Round[]) =>
    (await generateWith(ACCEPTS_FIRST, ['unrotate', 'serve', ...REJECTED, ...rounds, [MINION], [MINION]]))
      .told.length;
  for (const interruption of ['restart', 'takeover'] as const) {
    assert.equal(await countRefreshes(interruption), 1, interruption);
    assert.equal(await countRefreshes('rotate', [MINION], interruption, 'unrotate'), 3, interruption);
  }
});

test('a rejected minion is not refreshed if it would get rejected values or none, or in a loop', async () => {
  const cases: [rounds: Round[], refreshCount: number][] = [
    [[...REJECTED, 'rotate', [MINION]], 1],
    [['serve', 'change', [MINION], 'rotate', [MINION]], 0],
    [['serve', ...REJECTED, 'rotate', [VOLATILE]], 1],
    [['serve', ...REJECTED, 'rotate', [VOLATILE], [MINION]], 2],
  ];
  for (const [rounds, count] of cases)
    assert.equal((await generateWith(ACCEPTS_FIRST, rounds)).told.length, count, JSON.stringify(rounds));
});

test('a volatile grain that leaves the pillar alone updates no minion', async () => {
  assert.equal((await generateWith({}, [[MINION], [VOLATILE], [VOLATILE]])).lastUpdatedCount, 0);
});

test("masters still repair another minion's lost refresh if it shares a generation with a volatile grain", async () => {
  const { told, isFullyQueued } = await generateWith({}, [[VOLATILE, { ...MINION, id: 'b' }]]);
  assert.deepEqual([told, isFullyQueued], [[['b']], true]);
});

test('Salt is not notified if the refresh hook is disabled', async () => {
  const { before, told } = await generateWith({ '50-salt-refresh-pillar': undefined });
  assert.equal(before, 'off');
  assert.deepEqual(told, []);
});

test("the output of a hook that vetoes new policies appears in the generation's record and failure message", async () => {
  const check = `echo "line 12: syntax error near 'banner'" >&2; exit 1`;
  const { failed, message, atEnd } = await generateWith({
    '../policy-generation-node-ready/20-check': check,
    '../policy-generation-failed/60-updated': 'grep -q "^RUDDER_NODE_IDS=" "$RUDDER_NODE_IDS_PATH"',
  });
  assert.deepEqual([atEnd?.event, atEnd?.status], ['policy-generation-failed', 'ok']);
  const reason = "20-check: exit code 1: line 12: syntax error near 'banner'";
  assert.deepEqual(failed, [{ master: 'east', minion_id: 'a', reason, refresh: 'withheld' }]);
  assert.ok(message.endsWith(`east/a: ${reason}\n`), message);
});

test('generations have their own log level', async () => {
  const { log } = await generateWith({});
  assert.deepEqual(
    [...new Set(log.map(({ namespace }) => namespace))],
    ['policy.generation', 'policy.generation.timing'],
  );
});

test('a rehearsal holds the changes that a hook might have vetoed, so that they are checked once it is promoted', async () => {
  const rehearse = async (event: string) => {
    const hooks = { [`../policy-generation-${event}/20-check`]: 'exit 0' };
    const { isPending, lastUpdatedCount } = await generateWith(hooks, undefined, { REHEARSAL: 'true' });
    return [event, isPending, lastUpdatedCount];
  };
  for (const event of ['pre-start', 'started', 'node-ready'])
    assert.deepEqual(await rehearse(event), [event, true, 0]);
  assert.deepEqual(await rehearse('node-finished'), ['node-finished', false, 1]);
});
