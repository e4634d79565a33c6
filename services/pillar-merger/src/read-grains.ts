import {
  dropUnreferencedHiddenKeys,
  type EstateLookup,
  getInventoryGrains,
  listGrainPaths,
  listPillarGrainPaths,
  type MergedRecords,
  pickGrains,
  toLayeredPillarKeys,
} from '@colonnade/merge';
import type { ValueObject } from '@colonnade/value';

/**
 * Returns the grains that a minion's pillar refers to. If there are none, returns undefined without reading the
 * inventory.
 */
export function readReferencedGrains(
  view: Pick<EstateLookup, 'inventory'>,
  { master, minionId }: { master: string; minionId: string },
  merged: MergedRecords,
): ValueObject | undefined {
  if (!hasGrainReferences(merged)) return undefined;
  const paths = listGrainPaths(dropUnreferencedHiddenKeys(toLayeredPillarKeys(merged)));
  return paths.length === 0
    ? undefined
    : pickGrains(getInventoryGrains(view.inventory(master, minionId)), paths);
}

/** A quick check that runs for every merge, so it avoids building the keys. */
export function hasGrainReferences(merged: MergedRecords): boolean {
  for (const { winner, overrode } of merged.values())
    if (refersToGrains(winner) || overrode.some(refersToGrains)) return true;
  return false;
}

function refersToGrains(pillar: Parameters<typeof listPillarGrainPaths>[0]): boolean {
  return listPillarGrainPaths(pillar).length > 0;
}
