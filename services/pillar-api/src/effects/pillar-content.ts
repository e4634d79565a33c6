import { readOutline } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import { valueToOutline } from '@colonnade/value/outline';
import { findReferenceTargets } from './reference-graph.ts';

/** Returns the pillar as an outline, or undefined if it is a whole secret or cannot be read. */
export function getPillarAsOutline(pillar: PillarRecord): Value | undefined {
  if (!pillar.isSecret) return valueToOutline(pillar.value);
  return findReferenceTargets(pillar) && readOutline(pillar.value)?.value;
}

export function describePillarScope({ tgtType, tgtId, pillarenv }: PillarRecord): string {
  return tgtType === 'collection' || tgtType === 'minion' ? `${tgtType} ${tgtId}` : pillarenv;
}
