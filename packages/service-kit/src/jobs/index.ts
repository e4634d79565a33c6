export { type Job, type JobRoundContext, type NextRound, type RunningJob, startJob } from './job.ts';
export {
  type AutoRenewingLease,
  createManuallyRenewedLease,
  holdLease,
  type JobLeaseOptions,
  type LeaseStore,
} from './lease.ts';
export { logUnlessOutage } from './log-unless-outage.ts';
export { type JobTable, runJobsTogether, startJobs } from './table.ts';
