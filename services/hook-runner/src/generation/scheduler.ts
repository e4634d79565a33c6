import { pause } from '@colonnade/service-kit';
import type { NextRound } from '@colonnade/service-kit/jobs';
import { currentTraceparent, inSpan } from '@colonnade/service-kit/spans';
import type { HookRunnerConfig } from '../config.ts';
import { checkFolders } from './check-folders.ts';
import { findTotals } from './compile.ts';
import { type GenerationDeps, generate } from './generate.ts';
import { pauseAfterFailure, RETRY_MS } from './retry-delays.ts';

/** Decides when a generation runs. Changes shortly after each other share one, and changes during one join the next. */
export type Scheduler = {
  /** Call it after a change was noted in the store, and wake the job. */
  noteChange(): void;
  /** One round of the job: at most one generation. @throws what the store throws */
  generateIfDue(stop: GenerationDeps['stop']): Promise<NextRound>;
};

/** A generation that a hook has stopped is tried again after this time, and the store is read at least so often. */
export const LOOK_EVERY_MS = 60_000;

/** The last generation failed as a whole. The next one begins between these two times: at the earlier one after a change. */
type Retry = { why: string; failures: number; earliestMs: number; latestMs: number };

export function createScheduler(
  config: HookRunnerConfig,
  parts: Omit<GenerationDeps, 'stop'>,
  nowMs: () => number = () => performance.now(),
): Scheduler {
  const { store, telemetry } = parts;
  /** Undefined until the folders are checked. */
  let lastId: string | undefined;
  let retry: Retry | undefined;
  /** The changes since the last generation began, and the trace of the first. */
  let changes = 0;
  let firstTrace: string | undefined;

  const takeChanges = (): string | undefined => {
    const traceparent = firstTrace;
    [changes, firstTrace] = [0, undefined];
    return traceparent;
  };
  const planRetry = (id: string, { why, initialMs }: Failure): Retry => {
    const wait = pauseAfterFailure(why === retry?.why ? retry.failures + 1 : 1, initialMs);
    telemetry.generationWaits(id, wait);
    const { failures, atLeastMs, atMostMs } = wait;
    return { why, failures, earliestMs: nowMs() + atLeastMs, latestMs: nowMs() + atMostMs };
  };
  const generateIfDue = async (stop: GenerationDeps['stop']): Promise<NextRound> => {
    if (lastId === undefined) {
      await checkFolders(config, store, telemetry, stop.taking);
      lastId = store.history(1)[0]?.id ?? '';
    }
    const waitMs = retry === undefined ? 0 : (changes > 0 ? retry.earliestMs : retry.latestMs) - nowMs();
    if (waitMs > 0) return { pauseMs: waitMs };
    // Read first: in the other order, a retry that becomes due between the two reads would be in neither.
    const dueInMs = store.dueInMs() ?? LOOK_EVERY_MS;
    if (store.pending() === undefined) {
      takeChanges();
      return { pauseMs: Math.min(dueInMs, LOOK_EVERY_MS) };
    }
    // The totals are counted during the wait. They hold unless another change comes.
    const changesBefore = changes;
    const early = findTotals(parts.bus);
    await pause(config.generationDebounceMs, stop.taking);
    const totals = changes === changesBefore ? early : undefined;
    const traceparent = takeChanges();
    const pending = store.pending();
    if (stop.taking.aborted || pending === undefined) return 'more';
    const id = nextId(lastId);
    lastId = id;
    const failure = await inSpan(
      'generation',
      { traceparent, attributes: { 'colonnade.generation': id } },
      () => generateOnce(pending, id, config, { ...parts, stop }, totals),
      (failed) => failed && 'failed',
    );
    retry = failure && planRetry(id, failure);
    return 'more';
  };

  return {
    noteChange() {
      changes += 1;
      firstTrace ??= currentTraceparent();
    },
    generateIfDue: (stop) =>
      generateIfDue(stop).catch((thrown: unknown) => {
        // After a fault of the store, the folders may differ from what it has noted.
        [lastId, retry] = [undefined, undefined];
        throw thrown;
      }),
  };
}

type Failure = { why: string; initialMs: number };

/** @returns why the whole generation must be tried again. Single minions that failed have pauses of their own. */
async function generateOnce(...asked: Parameters<typeof generate>): Promise<Failure | undefined> {
  const [, id, , deps] = asked;
  try {
    const { failed, reason } = await generate(...asked);
    return reason === undefined || failed.length > 0 ? undefined : { why: reason, initialMs: LOOK_EVERY_MS };
  } catch (error) {
    deps.telemetry.generationBroken(id, error);
    return { why: String(error), initialMs: RETRY_MS };
  }
}

/** The id of a generation is its time, so no two may have the same time. */
function nextId(last: string): string {
  const now = new Date().toISOString();
  return now > last ? now : new Date(Date.parse(last) + 1).toISOString();
}
