import { isMapping, type Value } from '@colonnade/value';
import { ColonnadeError } from './errors.ts';

/** The pillar that maps other pillars' names to merge strategies. Minions never receive it. */
export const MERGE_OPTIONS = 'colonnade_merge';

/**
 * All strategies but `whole` merge mappings. They differ in whether lists are replaced, appended, or appended without
 * duplicates.
 */
export const MERGE_STRATEGIES = ['whole', 'deep', 'deep_append', 'deep_unique'] as const;
export type MergeStrategy = (typeof MERGE_STRATEGIES)[number];

/**
 * Validates the MERGE_OPTIONS pillar, and ignores all others.
 * @throws ColonnadeError `value_invalid`
 */
export function checkMergeOptions(pillar: { name: string; value: Value; isSecret?: boolean }): void {
  if (pillar.name === MERGE_OPTIONS) readMergeOptions([pillar.isSecret === true ? null : pillar.value]);
}

/**
 * Combines the values of MERGE_OPTIONS from a minion's scopes. For each name, the last value wins.
 * @throws ColonnadeError `value_invalid`
 */
export function readMergeOptions(values: readonly Value[]): ReadonlyMap<string, MergeStrategy> {
  return new Map(
    values.flatMap((value) => {
      if (isMapping(value) && Object.values(value).every(isStrategy))
        return Object.entries(value) as [string, MergeStrategy][];
      const why = `${MERGE_OPTIONS} must be a plain mapping from pillar names to one of ${MERGE_STRATEGIES.join(', ')}`;
      throw new ColonnadeError('value_invalid', `value: ${why}`, { field: 'value' });
    }),
  );
}

function isStrategy(value: Value): boolean {
  return MERGE_STRATEGIES.some((strategy) => strategy === value);
}
