import { readOutline } from '@colonnade/contracts';
import {
  type EstateView,
  grainPathsOf,
  grainsOf,
  layeredKeys,
  type Merged,
  neededKeys,
  pickGrains,
} from '@colonnade/merge';
import type { Value, ValueObject } from '@colonnade/value';

/** The grains that a minion's pillar refers to. Undefined: it refers to none, and its inventory is not read. */
export function readGrains(
  view: Pick<EstateView, 'inventory'>,
  { master, minionId }: { master: string; minionId: string },
  merged: Merged,
): ValueObject | undefined {
  if (!mayReferToGrains(merged)) return undefined;
  const paths = grainPathsOf(neededKeys(layeredKeys(merged)));
  return paths.length === 0 ? undefined : pickGrains(grainsOf(view.inventory(master, minionId)), paths);
}

/** Every merge asks this, so it builds nothing. */
function mayReferToGrains(merged: Merged): boolean {
  for (const { winner, overrode } of merged.values())
    if (refers(winner) || overrode.some(refers)) return true;
  return false;
}

/** A damaged outline fails only the merges in which it counts. */
function refers({ isSecret, value }: { isSecret: boolean; value: Value }): boolean {
  try {
    return isSecret && (readOutline(value)?.grains.length ?? 0) > 0;
  } catch {
    return false;
  }
}
