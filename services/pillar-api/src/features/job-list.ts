import type { InstallationFault } from '@colonnade/contracts';
import type { Metrics } from '@colonnade/service-kit';
import type { Job, RunningJob } from '@colonnade/service-kit/jobs';
import { startJobs } from '@colonnade/service-kit/jobs';
import type { JobName } from '../jobs.ts';

const STREAM_JOBS: readonly JobName[] = ['relayOutbox', 'publishTaskStates', 'makeRoom', 'deliverEvents'];
const DELETING_JOBS: readonly JobName[] = [
  'trimHistory',
  'sweepSignIns',
  'closeExpiredProposals',
  'sweepImports',
  'deleteOldTasks',
  'deleteOldTokens',
  'deleteOldPendingMinions',
];
const WRITING_JOBS: readonly JobName[] = ['generateValues', 'repairMemberships', 'rewrapValues'];

function isJobPaused(name: JobName, fault: InstallationFault | undefined): boolean {
  if (fault === undefined || fault.has_same_key) return false;
  if (fault.place === 'store' && WRITING_JOBS.includes(name)) return true;
  return DELETING_JOBS.includes(name) || (fault.place !== 'keyring' && STREAM_JOBS.includes(name));
}

/** Collects the jobs of all features, so that they start and stop together. A job that the role lacks is ignored. */
export function createJobList(metrics: Metrics, getFault: () => InstallationFault | undefined) {
  const table: Partial<Record<JobName, Job>> = {};
  let running: Partial<Record<JobName, RunningJob>> = {};
  return {
    add(jobs: typeof table): void {
      for (const [name, job] of Object.entries(jobs) as [JobName, Job][])
        table[name] = { ...job, when: () => !isJobPaused(name, getFault()) && (job.when?.() ?? true) };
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
