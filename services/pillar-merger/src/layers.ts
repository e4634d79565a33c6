import { MERGE_OPTIONS, type MergeStrategy, readMergeOptions } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { kindOf } from '@colonnade/policies';
import type { Merged, MergedKey } from './plan.ts';

/** A name that a minion gets, and the records whose values make it, the most general first. */
export type LayeredKey = { name: string; strategy: MergeStrategy; layers: readonly PillarRecord[] };

/** Applies the minion's merge options. @throws ColonnadeError `value_invalid` if they are malformed */
export function layeredKeys(merged: Merged): LayeredKey[] {
  const options = merged.get(MERGE_OPTIONS);
  const strategies = options && readMergeOptions(allOf(options).map(({ value }) => value));
  const keys: LayeredKey[] = [];
  for (const [name, key] of merged) {
    if (name === MERGE_OPTIONS) continue;
    const chosen = strategies?.get(name);
    // A definition of a policy was checked as a whole.
    const strategy = chosen === undefined || kindOf(name) !== undefined ? 'whole' : chosen;
    keys.push({ name, strategy, layers: strategy === 'whole' ? [key.winner] : allOf(key) });
  }
  return keys;
}

function allOf({ winner, overrode }: MergedKey): PillarRecord[] {
  return [...overrode.toReversed(), winner];
}
