import { setImmediate as nextTurn } from 'node:timers/promises';
import { type BackoffOptions, computeBackoffMs } from '../backoff.ts';
import type { FlowHealthRecorder } from '../flow.ts';
import { createRateLimiter } from '../rate-limiter.ts';
import { holdLease, type JobLeaseOptions } from './lease.ts';

/** Background work that a service runs in rounds. All times are in milliseconds. */
export type Job = {
  /** The longest pause after a round: see `alignPauseMs`. Without it, the job waits until it is woken. */
  everyMs?: number | undefined;
  /** Start with a pause instead of a round. */
  waitsFirst?: boolean;
  /** Checked before each round and before taking the lease. Returning false skips the round. */
  when?(): boolean | Promise<boolean>;
  /** Held during each round. While another process has it, the round is skipped. */
  lease?: JobLeaseOptions;
  run(round: JobRoundContext): NextRound | Promise<NextRound>;
  /** The pause after a failed round. Defaults to `everyMs`, or to one second if that isn't set. */
  backoff?: BackoffOptions;
  /** Logs a failed round. Calls are limited to a burst of five, then two per minute. */
  logFailure?(error: unknown, failure: JobRetryInfo): void;
  /** Log only once for each run of consecutive failures. */
  logsOnce?: boolean;
  /** Called for every round that threw, to count it in a metric. */
  countFailure?(error: unknown): void;
  /** Tells `colonnade health` whether the rounds keep failing. */
  flow?: FlowHealthRecorder | undefined;
  /** Runs once after the last round, to flush pending work or release resources. */
  finish?(): Promise<void>;
  /** In a job table, keep this job running until the others have stopped. */
  stopsLast?: boolean;
};

export type JobRoundContext = {
  /** Aborted when the job is stopped or loses its lease. */
  signal: AbortSignal;
  /**
   * Call this before a write that only the lease holder may make.
   * @throws ColonnadeError `conflict` if the lease has been lost
   */
  checkLease(): void;
};

/** Return `more` to start the next round immediately, or `pauseMs` to override `everyMs` once. */
// biome-ignore lint/suspicious/noConfusingVoidType: most rounds return nothing
export type NextRound = 'more' | { pauseMs: number } | void;

export type JobRetryInfo = { consecutiveFailures: number; retryInMs: number };

/** Disposing of a job stops it. A job never keeps the process alive. */
export type RunningJob = AsyncDisposable & {
  /** Ends the current pause, unless it follows a failure. A call during a round schedules one more round. */
  wake(): void;
  /** Resolves when the job pauses or has stopped, so that a test need not poll. */
  idle(): Promise<void>;
  /** Aborts the round's signal at once, and waits for the round and for `finish`. Never rejects. */
  stop(): Promise<void>;
};

const FAILURE_LOG_RATE = { burst: 5, perMinute: 2 };
const DEFAULT_RETRY_MS = 1000;
const SECOND_MS = 1000;
/** A timer can fire this much earlier than the wall clock expects. */
const EARLY_TIMER_MS = 2;
/** Node.js fires a timer immediately if its delay is longer than this. */
const MAX_TIMER_MS = 2 ** 31 - 1;

/** Starts a job. Its first round begins after the caller's synchronous code, and no two rounds overlap. */
export function startJob(job: Job): RunningJob {
  const stopping = new AbortController();
  const { signal } = stopping;
  const reportFailure = createFailureReporter(job);
  const backoff = job.backoff ?? { firstMs: job.everyMs ?? DEFAULT_RETRY_MS };
  let isWoken = false;
  let pause: { isWakeable: boolean; end(): void } | undefined;
  let idle = Promise.withResolvers<void>();

  const waitForNextRound = async (ms: number | undefined, isWakeable: boolean): Promise<void> => {
    // Yield even when there is no pause, so that requests aren't starved.
    if (signal.aborted || ms === 0 || (isWakeable && isWoken)) return await nextTurn();
    await new Promise<void>((resolve) => {
      const timer = ms === undefined ? undefined : setTimeout(end, Math.min(ms, MAX_TIMER_MS)).unref();
      function end(): void {
        clearTimeout(timer);
        pause = undefined;
        idle = Promise.withResolvers();
        resolve();
      }
      pause = { isWakeable, end };
      idle.resolve();
    });
  };

  const runUntilStopped = async (): Promise<void> => {
    await (job.waitsFirst ? waitForNextRound(job.everyMs, true) : undefined);
    let consecutiveFailures = 0;
    while (!signal.aborted) {
      isWoken = false;
      const startedAtMs = performance.now();
      try {
        const next = await runRound(job, signal);
        consecutiveFailures = 0;
        job.flow?.recordRecovery();
        await waitForNextRound(next === 'more' ? 0 : (next?.pauseMs ?? alignPauseMs(job.everyMs)), true);
      } catch (error) {
        // A round that was interrupted by `stop` doesn't count as a failure.
        if (signal.aborted) break;
        consecutiveFailures += 1;
        const retryInMs = computeBackoffMs(consecutiveFailures, backoff);
        reportFailure(error, { consecutiveFailures, retryInMs }, performance.now() - startedAtMs);
        await waitForNextRound(retryInMs, false);
      }
    }
    try {
      await job.finish?.();
    } catch (error) {
      reportFailure(error, { consecutiveFailures: consecutiveFailures + 1, retryInMs: 0 });
    }
    // The process may live on, for example as a standby.
    job.flow?.recordRecovery();
    idle.resolve();
  };

  const stopped = runUntilStopped();
  const stop = (): Promise<void> => {
    stopping.abort();
    pause?.end();
    return stopped;
  };
  return {
    wake() {
      isWoken = true;
      if (pause?.isWakeable) pause.end();
    },
    idle: () => idle.promise,
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

/**
 * Shortens a pause so that it ends on a whole second, or on an even fraction of one. Waking up costs an idle process
 * more than its rounds do, and this lets its jobs wake up together.
 */
function alignPauseMs(everyMs: number | undefined): number | undefined {
  if (!everyMs) return everyMs;
  const stepMs = Math.min(everyMs, SECOND_MS);
  if (everyMs % stepMs !== 0 || SECOND_MS % stepMs !== 0) return everyMs;
  const lateMs = ((Date.now() + EARLY_TIMER_MS) % stepMs) - EARLY_TIMER_MS;
  return everyMs - Math.min(Math.max(0, lateMs), stepMs / 2);
}

async function runRound(job: Job, signal: AbortSignal): Promise<NextRound> {
  if (job.when !== undefined && !(await job.when())) return;
  if (job.lease === undefined) return await job.run({ signal, checkLease() {} });
  await using lease = await holdLease(job.lease);
  if (lease === undefined) return;
  return await job.run({ signal: AbortSignal.any([signal, lease.lost]), checkLease: lease.check });
}

function createFailureReporter(job: Job): (error: unknown, failure: JobRetryInfo, tookMs?: number) => void {
  const logLimiter = createRateLimiter(FAILURE_LOG_RATE);
  let isStreakLogged = false;
  return (error, failure, tookMs) => {
    try {
      if (failure.consecutiveFailures === 1) isStreakLogged = false;
      job.flow?.recordFailure(error, failure.retryInMs, tookMs);
      job.countFailure?.(error);
      if ((job.logsOnce && isStreakLogged) || !logLimiter.take('log').allowed) return;
      isStreakLogged = true;
      job.logFailure?.(error, failure);
    } catch {
      // An error while reporting a failure must not stop the job.
    }
  };
}
