import { findStuckProtections } from '../approvals/approvers.ts';
import { createEmergencySearch } from '../approvals/emergencies.ts';
import { createExaminer } from '../health/examine.ts';
import { healthJobs } from '../jobs.ts';
import { watchEvidence } from '../minions/states/evidence.ts';
import type { Base } from './base.ts';
import type { EstateFeature } from './estate.ts';
import type { EventsFeature } from './events.ts';

/** Adds the health report of the whole installation. */
export function addHealth(
  base: Base,
  { references, generator }: EstateFeature,
  { subscriptions }: EventsFeature,
) {
  const { config, store, bus, events, jobs, signInSetup, onBus } = base;
  const evidence = watchEvidence({ store, bus, isRefused: () => onBus.served?.isRefused() ?? false });
  const examine = createExaminer({
    evidence,
    findEmergencies: createEmergencySearch(store),
    findStuckProtections: () =>
      findStuckProtections(store, {
        signInSettings: signInSetup.signInSettings,
        hasBearerTokens: config.oidcIssuer !== undefined,
      }),
    store,
    references,
    bus,
    subscriptions,
    config,
    events,
    generator,
  });
  jobs.add(healthJobs({ ...base, examine, evidence }));
  return { examine, evidence };
}
