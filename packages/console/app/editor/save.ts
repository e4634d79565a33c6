import type { PillarView } from '@colonnade/contracts';
import type { Value } from '@colonnade/value/json';
import { saveOutline, saveValue } from '../api/pillars.ts';

/** A value that is not saved, and the version it is meant to replace. */
export type Change = { pillar: PillarView; value: Value; asOutline?: { hidden: boolean } };

/** @throws as `write`, 412 if there is a newer version */
export function saveChange({ pillar, value, asOutline }: Change, reason: string): Promise<PillarView> {
  return asOutline ? saveOutline(pillar, value, reason, asOutline.hidden) : saveValue(pillar, value, reason);
}
