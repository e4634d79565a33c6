import { isFromFuture, type TraceContext } from '@colonnade/contracts';
import { pause } from '@colonnade/service-kit';
import type { ExtendedDateGuard } from '@colonnade/service-kit/date-guard';
import type { NextRound } from '@colonnade/service-kit/jobs';
import { getCurrentTrace, withSpan } from '@colonnade/service-kit/spans';
import type { HookRunnerConfig } from '../config.ts';
import { reconcilePolicyFolders } from './check-folders.ts';
import { fetchEstateTotals } from './compile.ts';
import { type GenerationDeps, runGeneration } from './generate.ts';
import { computeGenerationBackoff, INITIAL_RETRY_MS } from './retry-delays.ts';

/**
 * Decides when generations run. Changes in quick succession share a generation, and changes made during one go into the
 * next.
 */
export type GenerationScheduler = {
  /** Call this after recording a change in the store, and then wake the job. */
  recordChange(): void;
  /**
   * Runs one round of the job, which is at most one generation.
   * @throws any error from the store
   */
  generateIfDue(stop: GenerationDeps['stop']): Promise<NextRound>;
};

/** The delay before a vetoed generation is retried, and the longest time between reads of the store. */
export const SCHEDULER_POLL_MS = 60_000;

/**
 * Set when the last generation failed as a whole. The next one starts at `latestMs`, or at `earliestMs` if there is a
 * change.
 */
type Retry = { reason: string; failures: number; earliestMs: number; latestMs: number };

export function createScheduler(
  config: HookRunnerConfig,
  deps: Omit<GenerationDeps, 'stop'> & { dateGuard?: Pick<ExtendedDateGuard, 'isSetBack'> },
  nowMs: () => number = () => performance.now(),
): GenerationScheduler {
  const { store, telemetry } = deps;
  /** Undefined until the folders have been checked. */
  let lastId: string | undefined;
  let retry: Retry | undefined;
  /** The number of changes since the last generation started, and the trace context of the first change. */
  let changes = 0;
  let firstTrace: TraceContext | undefined;

  const takeChanges = (): TraceContext | undefined => {
    const trace = firstTrace;
    changes = 0;
    firstTrace = undefined;
    return trace;
  };
  const planRetry = (id: string, { why, initialMs }: GenerationFailure): Retry => {
    const backoff = computeGenerationBackoff(why === retry?.reason ? retry.failures + 1 : 1, initialMs);
    telemetry.generationRetryScheduled(id, backoff);
    const { failures, atLeastMs, atMostMs } = backoff;
    return { reason: why, failures, earliestMs: nowMs() + atLeastMs, latestMs: nowMs() + atMostMs };
  };
  const generateIfDue = async (stop: GenerationDeps['stop']): Promise<NextRound> => {
    if (lastId === undefined) {
      await reconcilePolicyFolders(config, store, telemetry, stop.intake);
      lastId = store.history(1)[0]?.id ?? '';
    }
    if (isFromFuture(Date.parse(lastId)) && !deps.dateGuard?.isSetBack()) {
      // Return to today's date at once, because a client may wait for an ID that is higher than the last.
      store.touch([{ kind: 'all', cause: 'a corrected date' }]);
      lastId = '';
    }
    const waitMs = retry === undefined ? 0 : (changes > 0 ? retry.earliestMs : retry.latestMs) - nowMs();
    if (waitMs > 0) return { pauseMs: waitMs };
    // Read this before `readPending()`. In the opposite order, a retry that became due between the two reads would be
    // missed.
    const dueInMs = store.dueInMs() ?? SCHEDULER_POLL_MS;
    const isWaiting = store.readPending() !== undefined;
    telemetry.setChangesPending(isWaiting);
    if (!isWaiting) {
      takeChanges();
      return { pauseMs: Math.min(dueInMs, SCHEDULER_POLL_MS) };
    }
    // Count the estate's totals during the debounce delay. They stay valid unless another change arrives.
    const changesBefore = changes;
    const earlyTotals = fetchEstateTotals(deps.bus);
    await pause(config.generationDebounceMs, stop.intake);
    const totals = changes === changesBefore ? earlyTotals : undefined;
    const trace = takeChanges();
    const pending = store.readPending();
    if (stop.intake.aborted || pending === undefined) return 'more';
    const id = nextId(lastId);
    lastId = id;
    const failure = await withSpan(
      'generation',
      { traceparent: undefined, ...trace, attributes: { 'colonnade.generation': id } },
      () => generateOnce(pending, id, config, { ...deps, stop }, totals),
      (failed) => failed && 'failed',
    );
    retry = failure && planRetry(id, failure);
    telemetry.setChangesPending(failure !== undefined);
    return 'more';
  };

  return {
    recordChange() {
      changes += 1;
      firstTrace ??= getCurrentTrace();
    },
    generateIfDue: (stop) =>
      generateIfDue(stop).catch((error: unknown) => {
        // After a store error, the folders may no longer match the store, so check them again.
        lastId = undefined;
        retry = undefined;
        throw error;
      }),
  };
}

type GenerationFailure = { why: string; initialMs: number };

/**
 * Returns a `GenerationFailure` only when the whole generation needs a retry. Minions that fail individually are
 * retried on their own schedules.
 */
async function generateOnce(
  ...args: Parameters<typeof runGeneration>
): Promise<GenerationFailure | undefined> {
  const [, id, , deps] = args;
  try {
    const { failed, reason } = await runGeneration(...args);
    return reason === undefined || failed.length > 0
      ? undefined
      : { why: reason, initialMs: SCHEDULER_POLL_MS };
  } catch (error) {
    deps.telemetry.generationInterrupted(id, error);
    return { why: String(error), initialMs: INITIAL_RETRY_MS };
  }
}

/** A generation's ID is its timestamp, so timestamps must be unique. */
function nextId(last: string): string {
  const now = new Date().toISOString();
  return now > last ? now : new Date(Date.parse(last) + 1).toISOString();
}
