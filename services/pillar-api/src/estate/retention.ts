import type { Auditor } from '@colonnade/audit';
import { CLOCK_JUMP_LIMITS, ColonnadeError, DAY_MS, shortenList } from '@colonnade/contracts';
import type { EstateStore, RetentionPolicy } from '@colonnade/estate-store';
import { pause } from '@colonnade/service-kit';
import type { ExtendedDateGuard } from '@colonnade/service-kit/date-guard';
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

export type RetentionRun = { removed: number; finished: boolean; paused?: true; warnings?: string[] };

type DateGuard = Pick<ExtendedDateGuard, 'trustedNowMs' | 'earliestNowMs'>;
/** Returns the time to measure ages by, or undefined if no version may count as old. */
type AgeClock = () => number | undefined;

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
   * @param trustsDate the user confirms today's date, for this run only
   * @throws ColonnadeError `conflict` during another run | `unavailable`
   */
  run(budgetMs: number, by: string, trustsDate: boolean): Promise<RetentionRun>;
};

const SCHEDULED_BUDGET_MS = 10 * 60_000;
/** The pause between batches, which lets other writes go first. */
const PAUSE_MS = 20;
const MAX_AUDITED_PILLARS = 10_000;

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
  const { dateGuard } = deps;
  let after: string | undefined;
  let isRunning = false;

  const trim = async (
    budgetMs: number,
    clock: AgeClock,
    signal: AbortSignal,
    pids: Set<string>,
  ): Promise<RetentionRun> => {
    const deadline = performance.now() + budgetMs;
    let removed = 0;
    for (; !signal.aborted; await pause(PAUSE_MS, signal)) {
      const batch = await deps.store.trimHistory(computeRetention(settings, clock()), { after });
      removed += batch.removed;
      for (const pid of batch.pids) pids.add(pid);
      after = batch.next;
      if (after === undefined) return { removed, finished: true };
      if (performance.now() + PAUSE_MS > deadline) break;
    }
    return { removed, finished: false };
  };
  const trimWithAudit = async (
    budgetMs: number,
    by: string,
    clock: AgeClock,
    signal: AbortSignal,
  ): Promise<RetentionRun> => {
    const span = deps.auditor.begin(buildAuditRequest(by));
    isRunning = true;
    try {
      const pids = new Set<string>();
      const result = await trim(budgetMs, clock, signal, pids);
      const { beforeMs } = computeRetention(settings, clock());
      if (result.finished && beforeMs !== undefined) await deps.removeProposals(beforeMs, signal);
      deps.telemetry.historyTrimmed(result);
      const annotations = {
        'colonnade/removed': String(result.removed),
        'colonnade/pillars': shortenList([...pids], MAX_AUDITED_PILLARS).join(' '),
      };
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
    runScheduled: async (signal) =>
      void (await trimWithAudit(SCHEDULED_BUDGET_MS, 'pillar-api', dateGuard.trustedNowMs, signal)),
    async run(budgetMs, by, trustsDate) {
      if (isRunning)
        throw new ColonnadeError('conflict', 'old versions are already being removed; try again later');
      await using lease = await holdLease(deps.lease);
      if (lease === undefined)
        throw new ColonnadeError('conflict', 'another process is removing old versions; try again later');
      const startMs = Date.now();
      const clock = () => (trustsDate ? startMs : findLastTrustedMs(dateGuard));
      const result = await trimWithAudit(budgetMs, by, clock, lease.lost);
      if (trustsDate || settings.keepDays === undefined || dateGuard.trustedNowMs() !== undefined)
        return result;
      return { ...result, paused: true, warnings: [describePause(clock())] };
    },
  };
}

/**
 * Returns the date without a recent jump ahead. After a jump back no date is safe, even once it is corrected, because
 * the versions from in between look older than they are.
 */
export function findLastTrustedMs(dateGuard: DateGuard): number | undefined {
  const earliestMs = dateGuard.earliestNowMs();
  const isAhead = Date.now() - earliestMs > CLOCK_JUMP_LIMITS.jumpMs;
  return dateGuard.trustedNowMs() ?? (isAhead ? earliestMs : undefined);
}

function describePause(lastTrustedMs: number | undefined): string {
  const effect =
    lastTrustedMs === undefined
      ? 'no version was removed for its age'
      : `this run did not look for versions that expired after ${new Date(lastTrustedMs).toISOString()}`;
  const advice = `If ${new Date().toISOString()} is the right time, run this again with --trust-date (?trust_date=true)`;
  return `${effect}, because the server's date has jumped or Colonnade was stopped for over a day. ${advice}`;
}

function computeRetention({ keepVersions: keep, keepDays }: RetentionSettings, nowMs = 0): RetentionPolicy {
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
