import type { FlowHealthRegistry } from '../flow.ts';
import { waitForAbort } from '../scheduling.ts';
import { type Job, type RunningJob, startJob } from './job.ts';

export type JobTable = Readonly<Record<string, Job>>;

/** The running jobs, by name. Disposing of the table stops them all and waits for them. */
export type RunningJobs<Table extends JobTable> = AsyncDisposable & {
  readonly [Name in keyof Table]: RunningJob;
};

/**
 * Starts every job in a table. A job that fails retries on its own, without affecting the others.
 * @param flows gives each job a flow
 */
export function startJobs<Table extends JobTable>(
  table: Table,
  flows?: Pick<FlowHealthRegistry, 'flow'>,
): RunningJobs<Table> {
  const jobs = Object.entries(table).map(
    ([name, job]) => [name, startJob({ flow: flows?.flow('job', name), ...job })] as const,
  );
  return {
    ...(Object.fromEntries(jobs) as Record<keyof Table, RunningJob>),
    async [Symbol.asyncDispose]() {
      await Promise.all(jobs.map(([name, job]) => (table[name]?.stopsLast ? undefined : job.stop())));
      await Promise.all(jobs.map(([, job]) => job.stop()));
    },
  };
}

/**
 * Runs interdependent jobs as one round of another job. They all stop when the signal aborts or any of them fails.
 * @param onStarted gets the jobs, in order to wake them
 * @throws the first failure, after all of them have stopped
 */
export async function runJobsTogether<Name extends string>(
  table: Readonly<Record<Name, Omit<Job, 'logFailure'>>>,
  signal: AbortSignal,
  onStarted?: (jobs: Readonly<Record<Name, RunningJob>>) => void,
): Promise<void> {
  const failed = new AbortController();
  const logFailure = (error: unknown): void => failed.abort(error);
  const jobs = Object.entries<Job>(table).map(([name, job]) => [name, { ...job, logFailure }] as const);
  await using running = startJobs(Object.fromEntries<Job>(jobs) as Record<Name, Job>);
  onStarted?.(running);
  await waitForAbort(AbortSignal.any([signal, failed.signal]));
  failed.signal.throwIfAborted();
}
