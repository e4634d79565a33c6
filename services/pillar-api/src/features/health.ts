import { findStuckProtections } from '../approvals/approvers.ts';
import { createUnacknowledgedEmergencyCheck } from '../approvals/emergencies.ts';
import { createHealthExaminer } from '../health/examine.ts';
import { healthJobs } from '../jobs.ts';
import { createStateReliabilityMonitor } from '../minions/states/reliability.ts';
import type { BaseContext } from './base.ts';
import type { EstateFeature } from './estate.ts';
import type { EventsFeature } from './events.ts';

/** Adds the health report of the whole installation. */
export function addHealthFeature(
  base: BaseContext,
  { references, generator }: EstateFeature,
  { subscriptions }: EventsFeature,
) {
  const { config, store, bus, telemetry, jobs, signInSetup } = base;
  const evidence = createStateReliabilityMonitor({
    store,
    bus,
  });
  const examine = createHealthExaminer({
    evidence,
    findEmergencies: createUnacknowledgedEmergencyCheck(store),
    findStuckProtections: () =>
      findStuckProtections(store, {
        signInSettings: signInSetup.signInSettings,
        hasBearerTokens: config.oidcIssuer !== undefined,
      }),
    teams: signInSetup.signInSettings?.teams,
    store,
    references,
    bus,
    subscriptions,
    config,
    telemetry,
    generator,
  });
  jobs.add(healthJobs({ ...base, examine, evidence }));
  return { examine, evidence };
}
