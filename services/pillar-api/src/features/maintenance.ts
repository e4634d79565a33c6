import { removeEndedProposals } from '../approvals/cleanup.ts';
import { createHistoryRetention } from '../estate/retention.ts';
import { defineLeases, expiryJobs, maintenanceJobs } from '../jobs.ts';
import { refreshServedGenerations } from '../policies/served.ts';
import { createRewrapWorker } from '../secrets/rewrap/worker.ts';
import type { BaseContext } from './base.ts';
import type { EstateFeature } from './estate.ts';

/** Adds the jobs that trim the history, rewrap secrets and remove expired records. */
export function addMaintenanceFeature(base: BaseContext, { estate }: EstateFeature) {
  const { config, store, jobStore, kms, auditor, telemetry, jobs } = base;
  const retention = createHistoryRetention(
    {
      keepVersions: config.historyKeepVersions,
      keepDays: config.historyKeepDays,
      runMs: config.historyRunMs,
    },
    {
      store,
      auditor,
      dateGuard: base.dateGuard,
      telemetry,
      lease: defineLeases(store, config).retention,
      removeProposals: (beforeMs, signal): Promise<void> => removeEndedProposals(estate, beforeMs, signal),
    },
  );
  const rewrap = createRewrapWorker(
    { perSecond: config.rewrapPerSecond, runMs: config.rewrapRunMs },
    {
      store,
      kms,
      auditor,
      telemetry,
      wake: (): void => jobs.wake('rewrapValues'),
      refreshCopies: () => refreshServedGenerations(store, base.bus),
    },
  );
  jobs.add(maintenanceJobs({ ...base, store: jobStore, estate, retention, rewrap }));
  jobs.add(expiryJobs(config, { ...base, estate }));
  return { retention, rewrap };
}
