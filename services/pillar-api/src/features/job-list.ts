import type { Metrics } from '@colonnade/service-kit';
import type { Job, RunningJob } from '@colonnade/service-kit/jobs';
import { startJobs } from '@colonnade/service-kit/jobs';
import type { JobName } from '../jobs.ts';

/** Collects the jobs of all features, so that they start and stop together. A job that the role lacks is ignored. */
export function createJobList(metrics: Metrics, isPaused: (name: JobName) => boolean) {
  const table: Partial<Record<JobName, Job>> = {};
  let running: Partial<Record<JobName, RunningJob>> = {};
  return {
    add(jobs: typeof table): void {
      for (const [name, job] of Object.entries(jobs) as [JobName, Job][])
        table[name] = { ...job, when: () => !isPaused(name) && (job.when?.() ?? true) };
    },
    wake: (name: JobName): void => running[name]?.wake(),
    stop: async (name: JobName): Promise<void> => await running[name]?.stop(),
    start(): AsyncDisposable {
      const started = startJobs(table as Required<typeof table>, metrics);
      running = started;
      return started;
    },
  };
}
