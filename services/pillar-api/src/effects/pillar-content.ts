import { readOutline } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import { outlineOf } from '@colonnade/value/outline';
import { targetsOf } from './graph.ts';

/** Returns the pillar as an outline, or undefined if it is a whole secret or cannot be read. */
export function contentOf(pillar: PillarRecord): Value | undefined {
  if (!pillar.isSecret) return outlineOf(pillar.value);
  return targetsOf(pillar) && readOutline(pillar.value)?.value;
}

export function placeOf({ tgtType, tgtId, pillarenv }: PillarRecord): string {
  return tgtType === 'collection' || tgtType === 'minion' ? `${tgtType} ${tgtId}` : pillarenv;
}
