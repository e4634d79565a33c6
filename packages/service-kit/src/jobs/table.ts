import { untilAborted } from '../scheduling.ts';
import { type Job, type RunningJob, startJob } from './job.ts';

/** Jobs by their names. */
export type JobTable = Readonly<Record<string, Job>>;

/** Each job under its name. Disposing stops them together, and waits for all of them. */
export type RunningJobs<Table extends JobTable> = AsyncDisposable & {
  readonly [Name in keyof Table]: RunningJob;
};

/** Starts every job of a table. A job that fails tries again by itself, and the others go on. */
export function startJobs<Table extends JobTable>(table: Table): RunningJobs<Table> {
  const jobs = Object.entries(table).map(([name, job]) => [name, startJob(job)] as const);
  return {
    ...(Object.fromEntries(jobs) as Record<keyof Table, RunningJob>),
    async [Symbol.asyncDispose]() {
      await Promise.all(jobs.map(([name, job]) => (table[name]?.stopsLast ? undefined : job.stop())));
      await Promise.all(jobs.map(([, job]) => job.stop()));
    },
  };
}

/**
 * Runs jobs that depend on each other, as one round of another job. The signal or the first failure stops them all.
 * @throws the first failure, after all have stopped
 */
export async function runTogether(
  table: Readonly<Record<string, Omit<Job, 'logFailure'>>>,
  signal: AbortSignal,
): Promise<void> {
  const failed = new AbortController();
  const logFailure = (error: unknown): void => failed.abort(error);
  const jobs = Object.entries(table).map(([name, job]) => [name, { ...job, logFailure }] as const);
  await using _running = startJobs(Object.fromEntries(jobs));
  await untilAborted(AbortSignal.any([signal, failed.signal]));
  failed.signal.throwIfAborted();
}
