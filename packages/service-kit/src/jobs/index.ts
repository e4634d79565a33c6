export { type Job, type NextRound, type Round, type RunningJob, startJob } from './job.ts';
export { createLease, type HeldLease, holdLease, type LeaseStore, type LeaseTerms } from './lease.ts';
export { logUnlessOutage } from './log-unless-outage.ts';
export { type JobTable, runTogether, startJobs } from './table.ts';
