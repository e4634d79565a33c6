import { ColonnadeError } from '@colonnade/contracts';
import { retry } from '@colonnade/service-kit/retry';
import { isAtLeastAsNew, readNewestClock } from './clock.ts';
import type { Connection } from './connection.ts';
import {
  isRetryable,
  isTransactionAborted,
  isTransactionExpired,
  isWriteConflict,
  staleReadError,
  TRANSACTION_TOO_LARGE_MESSAGE,
  toMongoStoreError,
  unconfirmedWriteError,
} from './errors.ts';
import { buildRetryPolicy } from './retry.ts';
import { runTransaction, type SharedTransaction } from './transaction.ts';
import { createWriterSessionRegistration } from './writer-registration.ts';

/** One write inside a transaction. It runs again whenever the transaction is retried. */
export type WriteJob<T> = (group: SharedTransaction) => Promise<T>;

export type WriteQueue = {
  /**
   * Queues a job, and resolves after the commit.
   * @param options `long` marks a job that takes seconds. It gets its own transaction, and after a conflict it is
   * retried in a way that makes other writers wait
   * @throws ColonnadeError from the job, or `unavailable` | `overloaded`
   */
  run<T>(job: WriteJob<T>, options?: { long: boolean }): Promise<T>;
  /** Waits for the queued jobs to finish. */
  close(): Promise<void>;
};

type QueuedJob = {
  job: WriteJob<unknown>;
  long: boolean;
  resolve: (result: never) => void;
  reject: (error: unknown) => void;
};

/** The queue limit, which bounds memory use. Further jobs fail with `overloaded`. */
const MAX_QUEUED_JOBS = 4096;
/** A transaction stops taking jobs after `MAX_GROUP_JOBS` jobs or `MAX_GROUP_MS`, whichever comes first. */
const MAX_GROUP_JOBS = 64;
const MAX_GROUP_MS = 50;
/** After this long with nothing but conflicts, assume that another writer died during its transaction. */
const STUCK_AFTER_MS = 1000;
/** A long job is not retried after this time. */
const LONG_JOB_TIMEOUT_MS = 180_000;

/**
 * Runs a process's writes one transaction at a time. They all update the clock, so running them in parallel would only
 * cause conflicts. Waiting jobs share a transaction. If one of them is refused, they are rerun individually.
 */
export function createWriteQueue(
  connection: Connection,
  options: { changeTicksKept: number; writeTimeoutMs: number },
): WriteQueue {
  const session = connection.client.startSession();
  const registration = createWriterSessionRegistration(connection, session);
  const queue: QueuedJob[] = [];
  let pumping: Promise<void> | undefined;
  let closed = false;

  const commitGroup = (jobs: readonly QueuedJob[]): Promise<unknown[]> =>
    connection.use(async () => {
      const long = jobs[0]?.long === true;
      using commitTimeout = createCommitTimeout(
        long ? LONG_JOB_TIMEOUT_MS : options.writeTimeoutMs,
        jobs,
        queue,
      );
      await registration.renew();
      await using _hold = long ? await registration.hold() : undefined;
      const deadlineMs = performance.now() + (long ? LONG_JOB_TIMEOUT_MS : options.writeTimeoutMs);
      return await retryWrite({ deadlineMs, long }, registration.unblock, (attempt) =>
        runTransaction(
          connection,
          session,
          { ...options, deadlineMs, claim: long && attempt > 0, onCommit: commitTimeout.begin },
          (group) =>
            jobs.length === 1
              ? runAlone(connection, group, jobs)
              : runJobs(group, jobs, MAX_GROUP_MS / 2 ** attempt),
        ),
      ).catch(commitTimeout.fail);
    });

  const pump = async () => {
    while (queue.length > 0) {
      queue.splice(0, await settleJobs(getNextGroup(queue), commitGroup));
    }
    pumping = undefined;
  };
  return {
    async run(job, { long } = { long: false }) {
      if (closed) throw new ColonnadeError('unavailable', 'the estate store is closed');
      if (queue.length >= MAX_QUEUED_JOBS) {
        throw new ColonnadeError('overloaded', 'too many writes are waiting for the estate store');
      }
      const { promise, resolve, reject } = Promise.withResolvers<never>();
      queue.push({ job: long ? rejectIfTooLarge(job) : job, long, resolve, reject });
      pumping ??= Promise.resolve().then(pump);
      return promise;
    },
    async close() {
      closed = true;
      await pumping;
      await registration.remove().catch(() => undefined);
      await session.endSession();
    },
  };
}

/**
 * Puts a time limit on a commit. When it expires, the jobs in the commit and those queued behind them are rejected,
 * even if the driver is still looking for a server that knows the outcome.
 */
function createCommitTimeout(limitMs: number, jobs: readonly QueuedJob[], queue: QueuedJob[]) {
  let timer: NodeJS.Timeout | undefined;
  const rejectQueuedJobs = (): void => {
    const error = new ColonnadeError('unavailable', 'the database is not confirming writes: try again later');
    for (const { reject } of queue.splice(jobs.length)) reject(error);
  };
  return {
    begin(results: readonly unknown[]): void {
      clearInterval(timer);
      timer = setInterval(() => {
        for (const { reject } of jobs.slice(0, results.length)) reject(unconfirmedWriteError());
        rejectQueuedJobs();
      }, limitMs);
    },
    /** Rethrows the error that ended the transaction. */
    fail(error: unknown): never {
      if (timer !== undefined && toMongoStoreError(error).code === 'unavailable') rejectQueuedJobs();
      throw error;
    },
    [Symbol.dispose]: () => clearInterval(timer),
  };
}

/**
 * Rejects a long job as too large if the server aborts it for running too long, or aborts it twice without a conflict
 * with another writer. Further retries would only keep the other writers waiting.
 */
function rejectIfTooLarge<T>(job: WriteJob<T>): WriteJob<T> {
  let failures = 0;
  let lastTick: number | undefined;
  return (group) => {
    const startedMs = performance.now();
    const isOnlyWriter = group.clock.tick === lastTick;
    lastTick = group.clock.tick;
    return job(group).catch((error: unknown) => {
      // MongoDB also reports a full cache as a conflict. A conflict with a dead writer is resolved by `unblock`.
      const isCacheFull =
        isWriteConflict(error) && isOnlyWriter && performance.now() - startedMs > STUCK_AFTER_MS;
      throw isTransactionExpired(error) || ((isCacheFull || isTransactionAborted(error)) && ++failures > 1)
        ? new ColonnadeError('too_large', TRANSACTION_TOO_LARGE_MESSAGE)
        : error;
    });
  };
}

/** Returns the jobs at the front of the queue that can share a transaction. A long job always runs alone. */
function getNextGroup(queue: readonly QueuedJob[]): QueuedJob[] {
  if (queue[0]?.long === true) return queue.slice(0, 1);
  const end = queue.findIndex(({ long }) => long);
  return queue.slice(0, Math.min(MAX_GROUP_JOBS, end < 0 ? queue.length : end));
}

/**
 * Runs as many jobs from the front of the queue as fit in one transaction, or runs them individually if one is refused.
 * Returns the number of jobs that were resolved or rejected.
 */
async function settleJobs(
  jobs: readonly QueuedJob[],
  commitGroup: (jobs: readonly QueuedJob[]) => Promise<unknown[]>,
): Promise<number> {
  try {
    const results = await commitGroup(jobs);
    for (const [i, result] of results.entries()) jobs[i]?.resolve(result as never);
    return results.length;
  } catch (error) {
    if (jobs.length === 1 || (error as ColonnadeError).code === 'unavailable') {
      for (const { reject } of jobs) reject(error);
      return jobs.length;
    }
  }
  for (const job of jobs) await settleJobs([job], commitGroup);
  return jobs.length;
}

/**
 * @param maxDurationMs the time after which no further job is started. It shrinks with each conflict, because otherwise
 * two busy writers might never commit
 */
async function runJobs(
  group: SharedTransaction,
  jobs: readonly QueuedJob[],
  maxDurationMs = MAX_GROUP_MS,
): Promise<unknown[]> {
  const deadlineMs = performance.now() + maxDurationMs;
  const results: unknown[] = [];
  for (const { job } of jobs) {
    results.push(await job(group));
    if (performance.now() > deadlineMs) break;
  }
  return results;
}

/** Runs a single job. A refusal is final only if the job saw every acknowledged write. */
async function runAlone(
  connection: Connection,
  group: SharedTransaction,
  jobs: readonly QueuedJob[],
): Promise<unknown[]> {
  try {
    return await runJobs(group, jobs);
  } catch (error) {
    const isRefusal = error instanceof ColonnadeError && error.code !== 'unavailable';
    if (isRefusal && !isAtLeastAsNew(group.clock, await readNewestClock(connection))) throw staleReadError();
    throw error;
  }
}

/** Retries after transient errors, until the deadline. */
async function retryWrite<T>(
  { deadlineMs, long }: { deadlineMs: number; long: boolean },
  unblock: () => Promise<void>,
  run: (attempt: number) => Promise<T>,
): Promise<T> {
  let stuckSinceMs: number | undefined;
  const onFailure = async (error: unknown): Promise<void> => {
    stuckSinceMs = isWriteConflict(error) ? (stuckSinceMs ?? performance.now()) : undefined;
    if (stuckSinceMs === undefined || performance.now() - stuckSinceMs <= STUCK_AFTER_MS) return;
    await unblock();
    stuckSinceMs = undefined;
  };
  try {
    const retryOptions = { ...buildRetryPolicy(deadlineMs), isTransient: isRetryable, onFailure };
    return await retry(retryOptions, (_, attempt) => run(attempt));
  } catch (error) {
    throw long && isRetryable(error) && isWriteConflict(error) ? writeContentionError(error) : error;
  }
}

function writeContentionError(cause: unknown): ColonnadeError {
  const message =
    'the write kept conflicting with other writes to the estate, so nothing was written: try again later';
  return new ColonnadeError('unavailable', message, { cause });
}
