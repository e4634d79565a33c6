import { createMergeStrategyLookup, MERGE_OPTIONS_PILLAR, type MergeStrategy } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/contracts/records';
import { getDefinitionKind } from '@colonnade/policies/kinds';
import type { MergedKey, MergedRecords } from './merge-scopes.ts';

/** A pillar name and the records that contribute to its value, most general first. */
export type LayeredPillarKey = { name: string; strategy: MergeStrategy; layers: readonly PillarRecord[] };

/** Applies the minion's merge options. @throws ColonnadeError `value_invalid` if they are malformed */
export function toLayeredPillarKeys(merged: MergedRecords): LayeredPillarKey[] {
  const options = merged.get(MERGE_OPTIONS_PILLAR);
  const strategies = options && createMergeStrategyLookup(listLayers(options).map(({ value }) => value));
  const keys: LayeredPillarKey[] = [];
  for (const [name, key] of merged) {
    if (name === MERGE_OPTIONS_PILLAR) continue;
    const strategy = resolveMergeStrategy(name, strategies?.(name));
    keys.push({ name, strategy, layers: strategy === 'whole' ? [key.winner] : listLayers(key) });
  }
  return keys;
}

/**
 * Returns the strategy for a name, given the one in the merge options. Policy definitions are validated as a whole, so
 * they are never deep-merged.
 */
export function resolveMergeStrategy(name: string, configured: MergeStrategy | undefined): MergeStrategy {
  return configured === undefined || getDefinitionKind(name) !== undefined ? 'whole' : configured;
}

function listLayers({ winner, overrode }: MergedKey): PillarRecord[] {
  return [...overrode.toReversed(), winner];
}
