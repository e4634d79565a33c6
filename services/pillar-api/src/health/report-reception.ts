import type { BusSurvey } from '@colonnade/bus/health-checks';
import type { EvidenceGap } from '../minions/states/evidence.ts';
import type { ReportReception } from '../minions/states/silence.ts';

/** Works out whether a master's report would reach the store right now. */
export function classifyReportReception(
  { services, vitals }: BusSurvey,
  gap: EvidenceGap | undefined,
): ReportReception {
  // A process that was too slow to describe itself seems to have no abilities.
  const hasOlder = services.some(
    ({ name, description, abilities }) =>
      (name === 'pillar-merger' || name === 'pillar-api') && description && !abilities.includes('reports'),
  );
  if (hasOlder) return 'older';
  const hasBridge = vitals.some(
    (processVitals) => processVitals.service === 'pillar-merger' && processVitals.bridge_fault === undefined,
  );
  const canVerify = services.some(({ name }) => name === 'crypto-kms');
  return hasBridge && canVerify && gap?.kind !== 'nats' && gap?.kind !== 'role' ? 'yes' : 'no';
}
