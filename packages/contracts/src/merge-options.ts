import { isMapping, type Value } from '@colonnade/value';
import { ColonnadeError } from './errors.ts';

/** The pillar that says, by name, how other pillars are merged over the scopes. Minions do not get it. */
export const MERGE_OPTIONS = 'colonnade_merge';

/** All but `whole` merge mappings. They replace lists, append them, or append the items that are new. */
export const MERGE_STRATEGIES = ['whole', 'deep', 'deep_append', 'deep_unique'] as const;
export type MergeStrategy = (typeof MERGE_STRATEGIES)[number];

/** Accepts any pillar with another name than MERGE_OPTIONS. @throws ColonnadeError `value_invalid` */
export function checkMergeOptions(pillar: { name: string; value: Value; isSecret?: boolean }): void {
  if (pillar.name === MERGE_OPTIONS) readMergeOptions([pillar.isSecret === true ? null : pillar.value]);
}

/**
 * The strategies by name, from the values of MERGE_OPTIONS in a minion's scopes. A later value wins for its names.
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
