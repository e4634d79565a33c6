import type { Bus } from '@colonnade/bus';
import { type AffectedMinionInfo, ColonnadeError, formatQuantity } from '@colonnade/contracts';
import type { HookRunnerConfig } from '../config.ts';
import { getRefreshFolder, isRefreshQueued, queueRefresh } from '../refresh-queue.ts';
import type { Runner } from '../runner.ts';
import type {
  GenerationRecord,
  GenerationStore,
  MinionRetry,
  RefreshStatus,
} from '../store/generation-store.ts';
import { formatMinionName, type MinionName, type PendingChanges } from '../store/touched-targets.ts';
import type { Telemetry } from '../telemetry.ts';
import type { MinionFailure } from './activate-policies.ts';
import { createCompareAndWriteStep } from './compare-and-write-step.ts';
import { compileMinions, fetchEstateTotals, findTouchedMinions } from './compile.ts';
import { createGenerationHookRunner, type GenerationHookRunner } from './generation-hooks.ts';
import {
  formatNodeIdsScript,
  getInfoFilePaths,
  writeFailureMessage,
  writeNodeIdsScript,
  writeUpdatedMinions,
} from './info-files.ts';
import type { RunningGeneration } from './progress.ts';
import { planLookupRefreshes } from './rejected-lookups.ts';
import { removeDeletedMinionPolicies } from './remove-deleted.ts';
import { type GenerationOutcomeReport, reportMinionOutcomes } from './report-minions.ts';
import { computeRetryDelayMs } from './retry-delays.ts';
import { createStopwatch, GENERATION_STEPS, type Stopwatch } from './step-times.ts';
import { VETO_HOOK_EVENT } from './veto-hook.ts';

export type GenerationDeps = {
  bus: Pick<Bus, 'request'>;
  store: GenerationStore;
  runner: Pick<Runner, 'run' | 'hasHooks'>;
  telemetry: Telemetry;
  /** Holds the running generation, so that its progress can be queried. */
  running?: Set<RunningGeneration>;
  /** Aborting `intake` prevents more minions from starting. Aborting `hooks` stops the running hooks. */
  stop: { intake: AbortSignal; hooks: AbortSignal };
};

/**
 * Runs one generation: runs the start hooks, finds the touched minions, compiles their policies, runs each minion's
 * hooks, swaps the folders, and runs the end hooks. A minion that fails keeps its old policies while the others
 * continue, and the generation is marked as failed at the end.
 * @param totalsPromise the estate totals for the first log line
 * @throws ColonnadeError `conflict` (another runner is the leader), `unavailable` (the runner is stopping, or a service
 * is down). The changes then stay pending, and any policies already activated are complete.
 */
export async function runGeneration(
  pending: PendingChanges,
  id: string,
  config: HookRunnerConfig,
  deps: GenerationDeps,
  totalsPromise = fetchEstateTotals(deps.bus),
): Promise<GenerationRecord> {
  const { store, telemetry } = deps;
  const watch = createStopwatch();
  const hooks = createGenerationHookRunner(deps.runner, deps.stop.hooks);
  const causes = store.listCauses(pending);
  const progress = { id, pending, causes, watch, minions: 0, done: 0 };
  deps.running?.add(progress);
  using _progressEntry = { [Symbol.dispose]: () => void deps.running?.delete(progress) };
  const step = createCompareAndWriteStep(pending.rewrite, config, {
    generation: id,
    store,
    hooks,
    watch,
    progress,
    telemetry,
    signal: deps.stop.intake,
  });
  const begin = async (): Promise<{ minions: AffectedMinionInfo[] } | { reason: string }> => {
    await step.runPendingHooks();
    // Nothing retries a minion that was rejected, so it would keep its old pillar even after the promotion.
    if (config.isRehearsal && (await hooks.hasHooks(VETO_HOOK_EVENT)))
      return { reason: `this is a rehearsal, so changes wait for the ${VETO_HOOK_EVENT} hooks` };
    for (const event of ['policy-generation-pre-start', 'policy-generation-started'] as const) {
      const reason = await watch.time(GENERATION_STEPS.startHooks, () => hooks.run(event, id));
      if (reason !== undefined) return { reason };
    }
    return {
      minions: await watch.time(GENERATION_STEPS.findTouched, () =>
        findTouchedMinions(deps.bus, pending.touched),
      ),
    };
  };
  const logged = totalsPromise.then((totals) =>
    telemetry.generationStarted(id, pending.touched.length, causes, totals),
  );
  const startResult = await begin().finally(() => logged);
  const sendReport = (
    minions: Pick<GenerationOutcomeReport, 'compiled' | 'failed'>,
    coversAllMinions: boolean,
  ) => {
    const follows = coversAllMinions ? undefined : store.history(1)[0]?.id;
    return reportMinionOutcomes(deps.bus, config.stateDir, { generation: id, follows, ...minions }).catch(
      (error) => telemetry.minionReportFailed(id, error),
    );
  };
  if ('reason' in startResult) {
    await sendReport({ compiled: [], failed: [] }, false);
    return await finishGeneration(id, { failed: [], ...startResult, causes }, undefined, {
      config,
      deps,
      hooks,
      watch,
    });
  }
  const { minions } = startResult;
  const volatileNames = await findVolatileMinions(deps, pending, minions);
  progress.minions = minions.length;
  telemetry.generationPlanned(id, minions.length);
  rewriteRecreatedMinions(pending, minions, store);
  // This reports a hook that has just been added or removed, which changes what the mergers compile.
  await hooks.hasHooks(VETO_HOOK_EVENT);
  await compileMinions(
    withCompileTiming(deps.bus, watch),
    minions,
    step.processBatch,
    deps.stop.intake,
    pending.rewrite,
  );
  const removeDeleted = () => removeDeletedMinionPolicies(pending, minions, config, store);
  step.failed.push(...(await watch.time(GENERATION_STEPS.remove, removeDeleted)));
  if (deps.stop.intake.aborted) throw new ColonnadeError('unavailable', 'hook-runner is stopping');
  const coversAllMinions = pending.touched.some(({ kind }) => kind === 'all');
  await sendReport(
    { compiled: step.digested, failed: step.failed.map(({ minion }) => minion) },
    coversAllMinions,
  );
  const failed = step.failed.map(({ minion, reason }) => ({ minion: formatMinionName(minion), reason }));
  const retries = planRetries(step.failed, pending.tries);
  if (retries.length > 0) telemetry.minionRetriesScheduled(id, retries);
  const reason =
    failed.length === 0
      ? undefined
      : `${formatQuantity(failed.length, 'minion keeps its', 'minions keep their')} old policies`;
  skipRefreshes(id, volatileNames, store);
  for (const minion of minions) store.failedMinions.delete(formatMinionName(minion));
  for (const { minion } of failed) store.failedMinions.add(minion);
  for (const name of store.lookupRefreshes.keys())
    if (!store.failedMinions.has(name)) store.lookupRefreshes.delete(name);
  const staleLookups = planLookupRefreshes(id, step.failed, volatileNames, store);
  // These minions hold newer secrets than their accepted policies, so even a return to those must count as an update.
  const ahead = minions.filter((minion) => store.lookupRefreshes.has(formatMinionName(minion)));
  if (ahead.length > 0) store.invalidateDigests(ahead);
  const work = { pending, checked: [...minions, ...pending.gone], retries, staleLookups };
  try {
    return await finishGeneration(id, { failed, reason, causes }, work, { config, deps, hooks, watch });
  } catch (error) {
    for (const name of staleLookups) store.lookupRefreshes.delete(name);
    throw error;
  }
}

/** Names the minions that only their volatile grains have touched. */
async function findVolatileMinions(
  { bus }: GenerationDeps,
  { toRefresh, tries }: PendingChanges,
  minions: readonly MinionName[],
): Promise<ReadonlySet<string>> {
  if (toRefresh === undefined) return new Set();
  const otherNames = new Set((await findTouchedMinions(bus, toRefresh)).map(formatMinionName));
  return new Set(minions.map(formatMinionName).filter((name) => !otherNames.has(name) && !tries.has(name)));
}

/**
 * This generation may have compiled another change whose event has yet to arrive. Without their digests, the skipped
 * minions count as updated in their next generation too, even after a restart or a failover.
 */
function skipRefreshes(generation: string, volatileNames: ReadonlySet<string>, store: GenerationStore): void {
  if (volatileNames.size === 0) return;
  // A minion that has failed may have other changes.
  const names = volatileNames.difference(store.failedMinions);
  const skipped = store.listSwapped().filter((minion) => names.has(formatMinionName(minion)));
  if (skipped.length > 0) store.invalidateDigests(skipped);
  for (const minion of skipped) store.skippedRefreshes.set(formatMinionName(minion), generation);
}

/**
 * Forces a rewrite for minions that were deleted and then registered again. They keep their folders, but the deletion
 * hooks may have changed the contents.
 */
function rewriteRecreatedMinions(
  { gone }: PendingChanges,
  minions: readonly MinionName[],
  store: Pick<GenerationStore, 'beginSwap'>,
): void {
  const existingNames = new Set(minions.map(formatMinionName));
  const recreated = gone.filter((minion) => existingNames.has(formatMinionName(minion)));
  if (recreated.length > 0) store.beginSwap(recreated);
}

/** Each failed minion has its own retry delay, so that it does not hold up changes to other minions. */
function planRetries(
  failed: readonly MinionFailure[],
  triesByMinion: PendingChanges['tries'],
): MinionRetry[] {
  const jitter = Math.random();
  return failed
    .filter(({ retryable }) => retryable)
    .map(({ minion, gone = false }) => {
      const tries = (triesByMinion.get(formatMinionName(minion)) ?? 0) + 1;
      return { minion, delayMs: computeRetryDelayMs(tries, jitter), tries, gone };
    });
}

/** The changes that a generation handled, and the minions that it must retry. */
type CompletedWork = {
  pending: PendingChanges;
  checked: readonly MinionName[];
  retries: readonly MinionRetry[];
  /** The rejected minions that need a refresh for their lookup secrets. */
  staleLookups: readonly string[];
};

/** Wraps the bus so that time spent on merger requests counts toward the compile step. */
function withCompileTiming(bus: GenerationDeps['bus'], watch: Stopwatch): GenerationDeps['bus'] {
  return { request: (...args) => watch.time(GENERATION_STEPS.compile, () => bus.request(...args)) };
}

type FinishContext = {
  config: HookRunnerConfig;
  deps: GenerationDeps;
  hooks: GenerationHookRunner;
  watch: Stopwatch;
};

/**
 * Reports the outcome. Without `work`, the changes stay pending. `updated` includes minions that were updated by an
 * earlier, interrupted generation.
 */
async function finishGeneration(
  id: string,
  outcome: Pick<GenerationRecord, 'failed' | 'reason' | 'causes'>,
  work: CompletedWork | undefined,
  { config, deps, hooks, watch }: FinishContext,
): Promise<GenerationRecord> {
  const updated = deps.store.listSwapped();
  const record: GenerationRecord = {
    id,
    endedAt: new Date().toISOString(),
    status: outcome.reason === undefined ? 'finished' : 'failed',
    updated: updated.map(formatMinionName),
    ...outcome,
  };
  const toRefresh = [...new Set([...record.updated, ...(work?.staleLookups ?? [])])];
  await watch.time(GENERATION_STEPS.saveInfo, () =>
    writeInfoFiles(record, updated, toRefresh, config.stateDir),
  );
  const refresh = await watch.time(GENERATION_STEPS.endHooks, () =>
    runEndHooks(record, updated, toRefresh, config.stateDir, hooks),
  );
  if (refresh !== undefined) record.refresh = refresh;
  record.timing = watch.steps().steps.map(([step, ms]) => ({ step, ms: Math.round(ms) }));
  deps.store.end(record, work?.pending, work?.checked ?? [], work?.retries ?? []);
  deps.telemetry.generationEnded(record, watch.steps());
  return record;
}

async function writeInfoFiles(
  record: GenerationRecord,
  updated: readonly AffectedMinionInfo[],
  toRefresh: readonly string[],
  stateDir: string,
): Promise<void> {
  const files = getInfoFilePaths(stateDir);
  const servers = updated.filter(isPolicyServer).map(({ id }) => id);
  const nodes = updated.filter((minion) => !isPolicyServer(minion)).map(({ id }) => id);
  await writeNodeIdsScript(files, formatNodeIdsScript(record.id, servers, nodes));
  await writeUpdatedMinions(files, record.id, toRefresh);
  if (record.status === 'failed') await writeFailureMessage(files, record.id, formatFailureMessage(record));
}

/**
 * Runs the hooks at the end of a generation. If the refresh hook fails, the refresh is queued directly, so that Salt
 * still learns about the new policies.
 */
async function runEndHooks(
  { id, endedAt, status }: GenerationRecord,
  updated: readonly AffectedMinionInfo[],
  toRefresh: readonly string[],
  stateDir: string,
  hooks: GenerationHookRunner,
): Promise<RefreshStatus | undefined> {
  const files = getInfoFilePaths(stateDir);
  const common = {
    RUDDER_END_GENERATION_DATETIME: endedAt,
    COLONNADE_NODES_PATH: files.minions,
    COLONNADE_REFRESH_DIR: getRefreshFolder(stateDir),
    RUDDER_NODE_IDS_PATH: files.nodeIds,
  };
  const refreshHook =
    status === 'failed'
      ? await hooks.runEnd('policy-generation-failed', id, {
          ...common,
          RUDDER_ERROR_MESSAGE_PATH: files.failure,
        })
      : await hooks.runEnd('policy-generation-finished', id, {
          ...common,
          RUDDER_NUMBER_NODES_UPDATED: String(updated.length),
          RUDDER_ROOT_POLICY_SERVER_UPDATED: updated.some(({ roles }) => roles.includes('root')) ? '0' : '1',
        });
  if (toRefresh.length === 0) return undefined;
  if (refreshHook === 'off') return 'off';
  if (refreshHook === 'failed') await queueRefresh(stateDir, id, toRefresh);
  return (await isRefreshQueued(stateDir, id)) ? 'waiting' : undefined;
}

/** A minion that runs on a master reports one of these roles in its inventory. */
function isPolicyServer({ roles }: AffectedMinionInfo): boolean {
  return roles.includes('root') || roles.includes('policy-server');
}

function formatFailureMessage({ reason, failed }: GenerationRecord): string {
  return [reason ?? '', ...failed.map((failure) => `${failure.minion}: ${failure.reason}`)].join('\n');
}
