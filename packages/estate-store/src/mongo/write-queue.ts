import { ColonnadeError } from '@colonnade/contracts';
import { retry } from '@colonnade/service-kit/retry';
import { isAsNew, readNewestClock } from './clock.ts';
import type { Connection } from './connection.ts';
import {
  isAborted,
  isConflict,
  isOverdue,
  isWorthRetrying,
  outdated,
  TOO_MUCH,
  toMongoStoreError,
  undecided,
} from './errors.ts';
import { until } from './retry.ts';
import { type Group, runTransaction } from './transaction.ts';
import { createWriterEntry } from './unblock.ts';

/** One write inside a transaction. It runs again whenever the transaction is retried. */
export type WriteJob<T> = (group: Group) => Promise<T>;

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

type Waiting = {
  job: WriteJob<unknown>;
  long: boolean;
  resolve: (answer: never) => void;
  reject: (error: unknown) => void;
};

/** The queue limit, which bounds memory use. Further jobs fail with `overloaded`. */
const MAX_WAITING = 4096;
/** A transaction stops taking jobs after `GROUP_JOBS` jobs or `GROUP_MS`, whichever comes first. */
const GROUP_JOBS = 64;
const GROUP_MS = 50;
/** After this long with nothing but conflicts, assume that another writer died during its transaction. */
const STUCK_MS = 1000;
/** A long job is not retried after this time. */
const LONG_MS = 180_000;

/**
 * Runs a process's writes one transaction at a time. They all update the clock, so running them in parallel would only
 * cause conflicts. Waiting jobs share a transaction. If one of them is refused, they are rerun individually.
 */
export function createWriteQueue(
  connection: Connection,
  options: { changeTicksKept: number; writeTimeoutMs: number },
): WriteQueue {
  const session = connection.client.startSession();
  const entry = createWriterEntry(connection, session);
  const waiting: Waiting[] = [];
  let pumping: Promise<void> | undefined;
  let closed = false;

  const commitGroup = (jobs: readonly Waiting[]): Promise<unknown[]> =>
    connection.use(async () => {
      const long = jobs[0]?.long === true;
      using limit = createCommitLimit(long ? LONG_MS : options.writeTimeoutMs, jobs, waiting);
      await entry.renew();
      await using _held = long ? await entry.hold() : undefined;
      const deadlineMs = performance.now() + (long ? LONG_MS : options.writeTimeoutMs);
      return await retryWrite({ deadlineMs, long }, entry.unblock, (attempt) =>
        runTransaction(
          connection,
          session,
          { ...options, deadlineMs, claim: long && attempt > 0, onCommit: limit.begin },
          (group) =>
            jobs.length === 1
              ? runAlone(connection, group, jobs)
              : runJobs(group, jobs, GROUP_MS / 2 ** attempt),
        ),
      ).catch(limit.fail);
    });

  const pump = async () => {
    while (waiting.length > 0) {
      waiting.splice(0, await settle(nextGroup(waiting), commitGroup));
    }
    pumping = undefined;
  };
  return {
    async run(job, { long } = { long: false }) {
      if (closed) throw new ColonnadeError('unavailable', 'the estate store is closed');
      if (waiting.length >= MAX_WAITING) {
        throw new ColonnadeError('overloaded', 'too many writes are waiting for the estate store');
      }
      const { promise, resolve, reject } = Promise.withResolvers<never>();
      waiting.push({ job: long ? refuseTooMuch(job) : job, long, resolve, reject });
      pumping ??= Promise.resolve().then(pump);
      return promise;
    },
    async close() {
      closed = true;
      await pumping;
      await entry.remove().catch(() => undefined);
      await session.endSession();
    },
  };
}

/**
 * Puts a time limit on a commit. When it expires, the jobs in the commit and those queued behind them are rejected,
 * even if the driver is still looking for a server that knows the outcome.
 */
function createCommitLimit(limitMs: number, jobs: readonly Waiting[], waiting: Waiting[]) {
  let timer: NodeJS.Timeout | undefined;
  const refuseBehind = (): void => {
    const stuck = new ColonnadeError('unavailable', 'the database is not confirming writes: try again later');
    for (const { reject } of waiting.splice(jobs.length)) reject(stuck);
  };
  return {
    begin(answers: readonly unknown[]): void {
      clearInterval(timer);
      timer = setInterval(() => {
        for (const { reject } of jobs.slice(0, answers.length)) reject(undecided());
        refuseBehind();
      }, limitMs);
    },
    /** Rethrows the error that ended the transaction. */
    fail(thrown: unknown): never {
      if (timer !== undefined && toMongoStoreError(thrown).code === 'unavailable') refuseBehind();
      throw thrown;
    },
    [Symbol.dispose]: () => clearInterval(timer),
  };
}

/**
 * Rejects a long job as too large if the server aborts it for running too long, or aborts it twice without a conflict
 * with another writer. Further retries would only keep the other writers waiting.
 */
function refuseTooMuch<T>(job: WriteJob<T>): WriteJob<T> {
  let failures = 0;
  let lastTick: number | undefined;
  return (group) => {
    const startedMs = performance.now();
    const isAlone = group.clock.tick === lastTick;
    lastTick = group.clock.tick;
    return job(group).catch((thrown: unknown) => {
      // MongoDB also reports a full cache as a conflict. A conflict with a dead writer is resolved by `unblock`.
      const isFull = isConflict(thrown) && isAlone && performance.now() - startedMs > STUCK_MS;
      throw isOverdue(thrown) || ((isFull || isAborted(thrown)) && ++failures > 1)
        ? new ColonnadeError('too_large', TOO_MUCH)
        : thrown;
    });
  };
}

/** Returns the jobs at the front of the queue that can share a transaction. A long job always runs alone. */
function nextGroup(waiting: readonly Waiting[]): Waiting[] {
  if (waiting[0]?.long === true) return waiting.slice(0, 1);
  const end = waiting.findIndex(({ long }) => long);
  return waiting.slice(0, Math.min(GROUP_JOBS, end < 0 ? waiting.length : end));
}

/**
 * Runs as many jobs from the front of the queue as fit in one transaction, or runs them individually if one is refused.
 * Returns the number of jobs that were resolved or rejected.
 */
async function settle(
  jobs: readonly Waiting[],
  commitGroup: (jobs: readonly Waiting[]) => Promise<unknown[]>,
): Promise<number> {
  try {
    const answers = await commitGroup(jobs);
    for (const [i, answer] of answers.entries()) jobs[i]?.resolve(answer as never);
    return answers.length;
  } catch (thrown) {
    if (jobs.length === 1 || (thrown as ColonnadeError).code === 'unavailable') {
      for (const { reject } of jobs) reject(thrown);
      return jobs.length;
    }
  }
  for (const one of jobs) await settle([one], commitGroup);
  return jobs.length;
}

/**
 * @param longestMs the time after which no further job is started. It shrinks with each conflict, because otherwise two
 * busy writers might never commit
 */
async function runJobs(group: Group, jobs: readonly Waiting[], longestMs = GROUP_MS): Promise<unknown[]> {
  const deadlineMs = performance.now() + longestMs;
  const answers: unknown[] = [];
  for (const { job } of jobs) {
    answers.push(await job(group));
    if (performance.now() > deadlineMs) break;
  }
  return answers;
}

/** Runs a single job. A refusal is final only if the job saw every acknowledged write. */
async function runAlone(connection: Connection, group: Group, jobs: readonly Waiting[]): Promise<unknown[]> {
  try {
    return await runJobs(group, jobs);
  } catch (thrown) {
    const isRefusal = thrown instanceof ColonnadeError && thrown.code !== 'unavailable';
    if (isRefusal && !isAsNew(group.clock, await readNewestClock(connection))) throw outdated();
    throw thrown;
  }
}

/** Retries after transient errors, until the deadline. */
async function retryWrite<T>(
  { deadlineMs, long }: { deadlineMs: number; long: boolean },
  unblock: () => Promise<void>,
  run: (attempt: number) => Promise<T>,
): Promise<T> {
  let stuckSinceMs: number | undefined;
  const onFailure = async (thrown: unknown): Promise<void> => {
    stuckSinceMs = isConflict(thrown) ? (stuckSinceMs ?? performance.now()) : undefined;
    if (stuckSinceMs === undefined || performance.now() - stuckSinceMs <= STUCK_MS) return;
    await unblock();
    stuckSinceMs = undefined;
  };
  try {
    const terms = { ...until(deadlineMs), isTransient: isWorthRetrying, onFailure };
    return await retry(terms, (_, attempt) => run(attempt));
  } catch (thrown) {
    throw long && isWorthRetrying(thrown) && isConflict(thrown) ? crowdedOut(thrown) : thrown;
  }
}

function crowdedOut(cause: unknown): ColonnadeError {
  const why =
    'the write kept conflicting with other writes to the estate, so nothing was written: try again later';
  return new ColonnadeError('unavailable', why, { cause });
}
