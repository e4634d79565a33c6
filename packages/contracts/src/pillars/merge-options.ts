import { isMapping, type Value } from '@colonnade/value';
import { ColonnadeError } from '../errors.ts';

/** The pillar that maps other pillars' names to merge strategies. Minions never receive it. */
export const MERGE_OPTIONS_PILLAR = 'colonnade_merge';

/**
 * All strategies but `whole` merge mappings. They differ in whether lists are replaced, appended, or appended without
 * duplicates.
 */
export const MERGE_STRATEGIES = ['whole', 'deep', 'deep_append', 'deep_unique'] as const;
export type MergeStrategy = (typeof MERGE_STRATEGIES)[number];

/**
 * Validates the MERGE_OPTIONS_PILLAR pillar, and ignores all others.
 * @throws ColonnadeError `value_invalid`
 */
export function checkMergeOptions(pillar: { name: string; value: Value; isSecret?: boolean }): void {
  if (pillar.name === MERGE_OPTIONS_PILLAR)
    createMergeStrategyLookup([pillar.isSecret === true ? null : pillar.value]);
}

/** The key whose entry can set a default strategy, as in `{'*': {default: deep}}`. */
export const DEFAULT_MERGE_KEY = '*';

/**
 * Combines the values of MERGE_OPTIONS_PILLAR from a minion's scopes, and returns a function that looks up a name.
 * The last entry for that name wins, or else the last default.
 * @throws ColonnadeError `value_invalid`
 */
export function createMergeStrategyLookup(
  values: readonly Value[],
): (name: string) => MergeStrategy | undefined {
  const strategies = new Map<string, MergeStrategy>();
  let fallback: MergeStrategy | undefined;
  for (const value of values) {
    if (!isMapping(value)) throw buildInvalidOptionsError();
    const scopeDefault = findDefaultStrategy(value);
    fallback = scopeDefault ?? fallback;
    for (const [name, entry] of Object.entries(value)) {
      if (isStrategy(entry)) strategies.set(name, entry);
      else if (name !== DEFAULT_MERGE_KEY || scopeDefault === undefined) throw buildInvalidOptionsError();
    }
  }
  return (name) => strategies.get(name) ?? fallback;
}

/** Returns the default that one value of MERGE_OPTIONS_PILLAR sets. */
export function findDefaultStrategy(value: Value): MergeStrategy | undefined {
  const entry = isMapping(value) ? value[DEFAULT_MERGE_KEY] : undefined;
  if (!isMapping(entry) || Object.keys(entry).length !== 1) return undefined;
  return isStrategy(entry.default) ? entry.default : undefined;
}

/** Warns of `{'*': deep}`, which has always been accepted as the entry for a pillar named `*`. */
export function getMergeOptionsWarnings({ name, value }: { name: string; value: Value }): string[] {
  const entry = name === MERGE_OPTIONS_PILLAR && isMapping(value) ? value[DEFAULT_MERGE_KEY] : undefined;
  if (!isStrategy(entry)) return [];
  return [
    `'*' in ${MERGE_OPTIONS_PILLAR} is not a wildcard. To set a default, write '*': {default: ${entry}}`,
  ];
}

function buildInvalidOptionsError(): ColonnadeError {
  const reason = `${MERGE_OPTIONS_PILLAR} must be a plain mapping from pillar names to one of ${MERGE_STRATEGIES.join(', ')}`;
  const advice = `To set a default, write '*': {default: deep}`;
  return new ColonnadeError('value_invalid', `value: ${reason}. ${advice}`, { field: 'value' });
}

function isStrategy(value: Value | undefined): value is MergeStrategy {
  return MERGE_STRATEGIES.some((strategy) => strategy === value);
}
