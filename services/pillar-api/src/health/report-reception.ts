import type { BusSnapshot } from '@colonnade/bus';
import type { UnknownStatesReason } from '@colonnade/health';
import type { MasterReportReception } from '../minions/states/silence.ts';

/** Works out whether a master's report would reach the store right now. */
export function classifyMasterReportReception(
  { services, vitals }: BusSnapshot,
  gap: UnknownStatesReason | undefined,
): MasterReportReception {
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
  return hasBridge && canVerify && gap?.kind !== 'role' ? 'yes' : 'no';
}
