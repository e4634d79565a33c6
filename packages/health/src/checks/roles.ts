import type { HealthCheck } from '../check.ts';
import type { HealthEvidence } from '../evidence.ts';
import { buildUnresponsiveFinding, type HealthFinding } from '../findings.ts';

export const eventsRoleCheck: HealthCheck = {
  name: 'service',
  part: 'pillar-api',
  run: checkMissingEventsRole,
};

/** Reports that every pillar-api leaves events to another. */
function checkMissingEventsRole({ config, vitals, pinged }: HealthEvidence): HealthFinding[] {
  const apis = vitals.filter(({ service }) => service === 'pillar-api');
  // A process whose vitals came too late may be the one that delivers.
  const hasAllVitals = apis.length >= Math.max(1, pinged.filter((name) => name === 'pillar-api').length);
  if (config.exchangeUrl === undefined || !hasAllVitals || apis.some((api) => api.api_role !== 'api'))
    return [];
  const detail =
    'Every running pillar-api has API_ROLE=api, so subscribers get no events and services cannot publish over NATS. Start one with API_ROLE=events, or check its log.';
  return [buildUnresponsiveFinding('Event delivery', 'No pillar-api delivers events', detail)];
}
