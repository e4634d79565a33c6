export { type Job, type JobRound, type NextRound, type RunningJob, startJob } from './job.ts';
export { createLease, type HeldLease, holdLease, type JobLeaseOptions, type LeaseStore } from './lease.ts';
export { logUnlessOutage } from './log-unless-outage.ts';
export { type JobTable, runJobsTogether, startJobs } from './table.ts';
