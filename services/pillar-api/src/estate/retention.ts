import type { Auditor } from '@colonnade/audit';
import { ColonnadeError, DAY_MS } from '@colonnade/contracts';
import type { EstateStore, RetentionPolicy } from '@colonnade/estate-store';
import { pause } from '@colonnade/service-kit';
import type { DateGuard } from '@colonnade/service-kit/date-guard';
import { holdLease, type JobLeaseOptions } from '@colonnade/service-kit/jobs';
import type { Telemetry } from '../telemetry.ts';

export type RetentionSettings = {
  /** How many recent versions of each pillar to keep, or undefined to keep all. */
  keepVersions: number | undefined;
  /** How many days to keep a version after it is replaced or its pillar is deleted, or undefined to keep it forever. */
  keepDays: number | undefined;
  /** The interval between runs. If it is 0, retention runs only on request. */
  runMs: number;
};

export type RetentionRun = { removed: number; finished: boolean };

/**
 * Removes the versions that fall outside the retention settings. If a run times out, the next one picks up where it
 * stopped.
 */
export type HistoryRetention = {
  settings: RetentionSettings;
  /** The interval between scheduled runs, or undefined if none are scheduled. */
  everyMs: number | undefined;
  /**
   * Runs on schedule, with the job already holding the lease.
   * @throws ColonnadeError `unavailable`
   */
  runScheduled(signal: AbortSignal): Promise<void>;
  /**
   * Runs at a user's request, acquiring the lease itself.
   * @throws ColonnadeError `conflict` during another run | `unavailable`
   */
  run(budgetMs: number, by: string): Promise<RetentionRun>;
};

const SCHEDULED_BUDGET_MS = 10 * 60_000;
/** The pause between batches, which lets other writes go first. */
const PAUSE_MS = 20;

type Deps = {
  store: Pick<EstateStore, 'trimHistory'>;
  auditor: Auditor;
  dateGuard: DateGuard;
  telemetry: Pick<Telemetry, 'historyTrimmed'>;
  lease: JobLeaseOptions;
  /** Removes the proposals that ended before a time. */
  removeProposals(beforeMs: number, signal: AbortSignal): Promise<void>;
};

export function createHistoryRetention(settings: RetentionSettings, deps: Deps): HistoryRetention {
  let after: string | undefined;
  let isRunning = false;

  const trim = async (budgetMs: number, signal: AbortSignal): Promise<RetentionRun> => {
    const deadline = performance.now() + budgetMs;
    let removed = 0;
    for (; !signal.aborted; await pause(PAUSE_MS, signal)) {
      const batch = await deps.store.trimHistory(computeRetention(settings, deps.dateGuard), { after });
      removed += batch.removed;
      after = batch.next;
      if (after === undefined) return { removed, finished: true };
      if (performance.now() + PAUSE_MS > deadline) break;
    }
    return { removed, finished: false };
  };
  const trimWithAudit = async (budgetMs: number, by: string, signal: AbortSignal): Promise<RetentionRun> => {
    const span = deps.auditor.begin(buildAuditRequest(by));
    isRunning = true;
    try {
      const result = await trim(budgetMs, signal);
      const { beforeMs } = computeRetention(settings, deps.dateGuard);
      if (result.finished && beforeMs !== undefined) await deps.removeProposals(beforeMs, signal);
      deps.telemetry.historyTrimmed(result);
      const annotations = { 'colonnade/removed': String(result.removed) };
      if (result.removed > 0) await span.complete({ code: 200, annotations });
      return result;
    } finally {
      isRunning = false;
    }
  };
  const hasLimit = settings.keepVersions !== undefined || settings.keepDays !== undefined;
  return {
    settings,
    everyMs: hasLimit && settings.runMs > 0 ? settings.runMs : undefined,
    runScheduled: async (signal) => void (await trimWithAudit(SCHEDULED_BUDGET_MS, 'pillar-api', signal)),
    async run(budgetMs, by) {
      if (isRunning)
        throw new ColonnadeError('conflict', 'old versions are already being removed; try again later');
      await using lease = await holdLease(deps.lease);
      if (lease === undefined)
        throw new ColonnadeError('conflict', 'another process is removing old versions; try again later');
      return await trimWithAudit(budgetMs, by, lease.lost);
    },
  };
}

function computeRetention(
  { keepVersions: keep, keepDays }: RetentionSettings,
  dateGuard: DateGuard,
): RetentionPolicy {
  // While the date is in doubt, no version counts as old.
  const nowMs = dateGuard.trustedNowMs() ?? 0;
  return { keep, beforeMs: keepDays === undefined ? undefined : Math.max(0, nowMs - keepDays * DAY_MS) };
}

function buildAuditRequest(by: string): Parameters<Auditor['begin']>[0] {
  return {
    verb: 'deletecollection',
    requestURI: '/history/retention',
    user: { username: by, groups: ['pillar-api'] },
    objectRef: { resource: 'versions' },
  };
}
