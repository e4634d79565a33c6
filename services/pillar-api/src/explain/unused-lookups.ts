// A minion can look up every secret of its master, so listing them all would bury its pillar.

import { type ExplainResponse, getLookupName, toLookupPillarName } from '@colonnade/contracts';
import { type EstateStore, usesEverything } from '@colonnade/estate-store';
import { findNeededLookups, type LayeredPillarKey, MAX_UNKNOWN_LOOKUPS_LISTED } from '@colonnade/merge';
import { isLookupKey } from './lookup-values.ts';

type Key = ExplainResponse['keys'][number];

/**
 * Counts the lookup secrets that the minion doesn't use, instead of listing them.
 * @param wanted the names of secrets to list in any case
 */
export async function omitUnusedLookups(
  store: Pick<EstateStore, 'getSecretUses'>,
  explanation: ExplainResponse,
  wanted: readonly string[],
): Promise<ExplainResponse> {
  const { master, minion_id: id, lookups, at } = explanation;
  if (lookups === undefined) return explanation;
  const [use] = await store.getSecretUses([{ master, id }]);
  // The record has no history.
  const isKnown = at === undefined && !usesEverything(use);
  const usedNames = use?.lookups.map(({ name }) => name) ?? [];
  const neededNames = findNeededNames(explanation.keys, [...usedNames, ...wanted]);
  const keys = explanation.keys.filter(({ name }) => neededNames.has(name));
  const failing = lookups.failing.filter(({ name }) => neededNames.has(name));
  const dropped = explanation.keys.length - keys.length + lookups.failing.length - failing.length;
  const omitted = dropped + (lookups.omitted ?? 0);
  if (omitted <= (isKnown ? 0 : MAX_UNKNOWN_LOOKUPS_LISTED)) return explanation;
  return { ...explanation, keys, lookups: { ...lookups, failing, omitted, are_unused: isKnown } };
}

/** Leaves out all lookup secrets, for a service, which makes no lookups. */
export function omitAllLookups({ lookups: _, withheld, ...rest }: ExplainResponse): ExplainResponse {
  const names = withheld?.names.filter((name) => getLookupName(name) === undefined) ?? [];
  return {
    ...rest,
    keys: rest.keys.filter((key) => !isLookupKey(key)),
    ...(withheld && { withheld: { ...withheld, names } }),
  };
}

/** Returns names that `omitUnusedLookups` is certain to leave out, judging by layers that are not resolved yet. */
export async function predictOmittedLookups(
  store: Pick<EstateStore, 'getSecretUses'>,
  { master, minion_id, keys }: ExplainResponse,
  layered: ReadonlyMap<string, LayeredPillarKey>,
  wanted: readonly string[],
): Promise<Set<string>> {
  if (keys.length <= MAX_UNKNOWN_LOOKUPS_LISTED) return new Set();
  const used = await listUsedLookups(store, { master, minion_id }, wanted);
  const previewed = keys.filter(isPreviewed).flatMap(({ name }) => getLookupName(name) ?? []);
  const records = [...layered.values()].flatMap(({ layers }) => layers);
  const needed = findNeededLookups([records], [...used, ...previewed]);
  const unneeded = Map.groupBy(keys, ({ name }) => getLookupName(name));
  for (const name of [undefined, ...needed]) unneeded.delete(name);
  if (unneeded.size <= MAX_UNKNOWN_LOOKUPS_LISTED) return new Set();
  return new Set([...unneeded.values()].flat().map(({ name }) => name));
}

/** Returns the names of the secrets that the minion is known to look up, along with the wanted ones. */
export async function listUsedLookups(
  store: Pick<EstateStore, 'getSecretUses'>,
  { master, minion_id: id }: Pick<ExplainResponse, 'master' | 'minion_id'>,
  wanted: readonly string[] = [],
): Promise<string[]> {
  const [use] = await store.getSecretUses([{ master, id }]);
  return [...(use?.lookups ?? []).map(({ name }) => name), ...wanted];
}

function isPreviewed({ winner, overrode }: Key): boolean {
  return [winner, ...overrode].some(({ change }) => change !== undefined);
}

/** Returns the minion's pillars, its lookups, the previewed secrets, and all that these refer to. */
function findNeededNames(keys: readonly Key[], usedNames: readonly string[]): Set<string> {
  const byName = new Map(keys.map((key) => [key.name, key]));
  const names = new Set([
    ...usedNames.map((name) => toLookupPillarName({ name })),
    ...keys.filter((key) => !isLookupKey(key) || isPreviewed(key)).map(({ name }) => name),
  ]);
  // The loop also visits the names that it adds.
  for (const name of names)
    for (const target of byName.get(name)?.fields?.flatMap(({ refers_to = [] }) => refers_to) ?? [])
      if (getLookupName(target.name) !== undefined) names.add(target.name);
  return names;
}
