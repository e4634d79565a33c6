import type { BusSnapshot } from '@colonnade/bus';
import type { MasterReportReception } from '../minions/states/silence.ts';

/** Works out whether a master's report would reach the store right now. */
export function classifyMasterReportReception({ services, vitals }: BusSnapshot): MasterReportReception {
  const hasBridge = vitals.some(
    ({ service, bridge_fault, merge_fault }) =>
      service === 'pillar-merger' && (bridge_fault ?? merge_fault) === undefined,
  );
  const canVerify = services.some(({ name }) => name === 'crypto-kms');
  return hasBridge && canVerify ? 'yes' : 'no';
}
