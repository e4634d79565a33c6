import { addAbortListener } from 'node:events';
import type { Bus } from '@colonnade/bus';
import {
  ColonnadeError,
  hooksGenerationProgress,
  hooksListGenerations,
  hooksRequestGeneration,
  startCall,
} from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { MINION_STATES_PROBLEM, type UnknownStatesReason } from '@colonnade/health';
import { readClock, recordMinionEvidence } from './record.ts';

/** Watches whether the stored states of minions can be trusted. */
export type StateReliabilityMonitor = {
  /** Returns the result of the last `refresh`. */
  gap(): UnknownStatesReason | undefined;
  /** Returns early if `signal` is aborted. An outage counts as a gap. */
  refresh(signal: AbortSignal): Promise<void>;
};

type Deps = {
  store: EstateStore;
  bus: Pick<Bus, 'request'>;
  nowMs?: () => number;
};

const BUDGET_MS = 5000;
/** Compiling every minion is costly, and doesn't help while hook-runner's reports can't get through. */
const REQUEST_INTERVAL_MS = 600_000;

export function createStateReliabilityMonitor({
  store,
  bus,
  nowMs = () => performance.now(),
}: Deps): StateReliabilityMonitor {
  let gap: UnknownStatesReason | undefined = { kind: 'absent' };
  /** Since when changes have waited while no generation ran, and the last generation at that time. */
  let waiting: { last: string | null; sinceMs: number } | undefined;
  let unreported: { sinceMs: number; requestedMs?: number } | undefined;

  async function findGap(): Promise<UnknownStatesReason | undefined> {
    const incarnation = await recordNewMasters(store);
    const call = startCall(BUDGET_MS);
    const { running, is_due: isDue, last: lastId } = await bus.request(hooksGenerationProgress, {}, call);
    if (!isDue || running !== null) waiting = undefined;
    else if (waiting?.last !== lastId) waiting = { last: lastId, sinceMs: nowMs() };
    const waitedMs = nowMs() - (waiting?.sinceMs ?? nowMs());
    const [last] = (await bus.request(hooksListGenerations, { limit: 1 }, call)).generations;
    if (last?.status === 'failed' && last.failed_count === 0) return { kind: 'failed' };
    if (waitedMs > MINION_STATES_PROBLEM.limits.overdueMs) return { kind: 'overdue', forMs: waitedMs };
    // A generation reports before it ends, so read the report second.
    const reportedGeneration = (await store.getReportedGeneration(incarnation)) ?? '';
    if (last !== undefined && reportedGeneration < last.id) return await requestFullReport(running !== null);
    unreported = undefined;
    return undefined;
  }

  async function requestFullReport(isRunning: boolean): Promise<UnknownStatesReason> {
    unreported ??= { sinceMs: nowMs() };
    const { sinceMs, requestedMs = Number.NEGATIVE_INFINITY } = unreported;
    // The running generation may be the one that was asked for, and can take minutes in a large estate.
    if (isRunning) return { kind: 'unreported', forMs: 0 };
    if (nowMs() - requestedMs > REQUEST_INTERVAL_MS) {
      const call = { ...startCall(BUDGET_MS), user: "pillar-api, to learn every minion's state" };
      await bus.request(hooksRequestGeneration, { all: false }, call);
      unreported = { sinceMs, requestedMs: nowMs() };
    }
    return { kind: 'unreported', forMs: nowMs() - sinceMs };
  }

  return {
    gap: () => gap,
    async refresh(signal) {
      const stopped = Promise.withResolvers<UnknownStatesReason>();
      using _listener = addAbortListener(signal, () => stopped.resolve({ kind: 'absent' }));
      try {
        gap = await Promise.race([findGap(), stopped.promise]);
      } catch (error) {
        gap = { kind: 'absent' };
        if (!(error instanceof ColonnadeError && error.retryable)) throw error;
      }
    },
  };
}

/**
 * Starts the silence timer of each master that has none.
 * @returns the estate's incarnation
 */
async function recordNewMasters(store: EstateStore): Promise<string> {
  const { incarnation } = await readClock(store);
  const ids = (await store.listMasters()).map(({ id }) => id);
  const reports = await store.getMasterReports(incarnation, ids);
  const masters = ids.filter((_, index) => reports[index] === undefined).map((id) => ({ id }));
  if (masters.length > 0) await recordMinionEvidence(store, { masters });
  return incarnation;
}
