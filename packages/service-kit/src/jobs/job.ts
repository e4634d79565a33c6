import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Backoff, backoffMs } from '../backoff.ts';
import { createRateLimiter } from '../rate-limiter.ts';
import { holdLease, type LeaseTerms } from './lease.ts';

/** Work that a service does by itself, one round after the other. All times are milliseconds. */
export type Job = {
  /** The pause after a round. Without it, the job waits until it is woken. */
  everyMs?: number | undefined;
  /** The job begins with a pause instead of a round. */
  waitsFirst?: boolean;
  /** Asked before each round, and before the lease is taken. False skips the round. */
  when?(): boolean | Promise<boolean>;
  /** Held during each round. While another process has it, the round is skipped. */
  lease?: LeaseTerms;
  /** Does one round. */
  run(round: Round): NextRound | Promise<NextRound>;
  /** The pause after a round that threw: `everyMs` unless set, or else one second. */
  backoff?: Backoff;
  /** Writes the log line of a round that threw. It is called for five failures, and then twice a minute. */
  logFailure?(error: unknown, failure: Failure): void;
  /** The job logs only one of several failures in a row. */
  logsOnce?: boolean;
  /** Called for every round that threw, to count it in a metric. */
  countFailure?(error: unknown): void;
  /** Runs once after the last round, to flush what is left or to give something back. */
  finish?(): Promise<void>;
  /** In a table: the job goes on until the other jobs have stopped. */
  stopsLast?: boolean;
};

export type Round = {
  /** Aborted when the job is stopped, or has lost its lease. */
  signal: AbortSignal;
  /** Call it before a write that only the holder may make. @throws ColonnadeError `conflict` if the lease is lost */
  checkLease(): void;
};

/** `more`: work is waiting, so the next round follows at once. `pauseMs` replaces `everyMs` for one pause. */
// biome-ignore lint/suspicious/noConfusingVoidType: most rounds return nothing
export type NextRound = 'more' | { pauseMs: number } | void;

export type Failure = { inARow: number; retryInMs: number };

/** Disposing stops it. A job keeps no process alive. */
export type RunningJob = AsyncDisposable & {
  /** Ends the pause. A wake-up during a round brings one more round. It does not shorten the pause after a failure. */
  wake(): void;
  /** Resolves when the job pauses or has stopped, so that a test need not poll. */
  idle(): Promise<void>;
  /** Aborts the round's signal at once, and waits for the round and for `finish`. Never rejects. */
  stop(): Promise<void>;
};

const LOGGED_FAILURES = { burst: 5, perMinute: 2 };
const DEFAULT_RETRY_MS = 1000;
/** Node.js fires a longer timer at once. */
const LONGEST_TIMER_MS = 2 ** 31 - 1;

/** Starts a job. Its first round begins after the caller's synchronous code, and no two rounds overlap. */
export function startJob(job: Job): RunningJob {
  const stopping = new AbortController();
  const { signal } = stopping;
  const report = createReporter(job);
  const backoff = job.backoff ?? { firstMs: job.everyMs ?? DEFAULT_RETRY_MS };
  let isWoken = false;
  let pause: { isWakeable: boolean; end(): void } | undefined;
  let idle = Promise.withResolvers<void>();

  const rest = async (ms: number | undefined, isWakeable: boolean): Promise<void> => {
    // A job that never pauses must still let requests in.
    if (signal.aborted || ms === 0 || (isWakeable && isWoken)) return await nextTurn();
    await new Promise<void>((resolve) => {
      const timer = ms === undefined ? undefined : setTimeout(end, Math.min(ms, LONGEST_TIMER_MS)).unref();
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
    await (job.waitsFirst ? rest(job.everyMs, true) : undefined);
    let inARow = 0;
    while (!signal.aborted) {
      isWoken = false;
      try {
        const next = await runRound(job, signal);
        inARow = 0;
        await rest(next === 'more' ? 0 : (next?.pauseMs ?? job.everyMs), true);
      } catch (error) {
        // A round that the stop has cut short has not failed.
        if (signal.aborted) break;
        inARow += 1;
        const retryInMs = backoffMs(inARow, backoff);
        report(error, { inARow, retryInMs });
        await rest(retryInMs, false);
      }
    }
    try {
      await job.finish?.();
    } catch (error) {
      report(error, { inARow: inARow + 1, retryInMs: 0 });
    }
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

async function runRound(job: Job, signal: AbortSignal): Promise<NextRound> {
  if (job.when !== undefined && !(await job.when())) return;
  if (job.lease === undefined) return await job.run({ signal, checkLease() {} });
  await using lease = await holdLease(job.lease);
  if (lease === undefined) return;
  return await job.run({ signal: AbortSignal.any([signal, lease.lost]), checkLease: lease.check });
}

function createReporter(job: Job): (error: unknown, failure: Failure) => void {
  const lines = createRateLimiter(LOGGED_FAILURES);
  let isRowLogged = false;
  return (error, failure) => {
    try {
      if (failure.inARow === 1) isRowLogged = false;
      job.countFailure?.(error);
      if ((job.logsOnce && isRowLogged) || !lines.take('log').allowed) return;
      isRowLogged = true;
      job.logFailure?.(error, failure);
    } catch {
      // A failure that cannot be reported must not end the job.
    }
  };
}
