// A minion can look up every secret of its master, so listing them all would bury its pillar.

import { type ExplainResponse, getLookupName, toLookupPillarName } from '@colonnade/contracts';
import { type EstateStore, usesEverything } from '@colonnade/estate-store';
import { isHiddenKey, type LayeredPillarKey } from '@colonnade/merge';
import { findReferenceTargets, toSharedName } from '../effects/reference-graph.ts';
import { isLookupKey } from './lookup-values.ts';

type Key = ExplainResponse['keys'][number];

/** If the minion's use is unknown, this many secrets are still listed. */
const MAX_UNKNOWN_LISTED = 20;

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
  const omitted = explanation.keys.length - keys.length + lookups.failing.length - failing.length;
  if (omitted <= (isKnown ? 0 : MAX_UNKNOWN_LISTED)) return explanation;
  return { ...explanation, keys, lookups: { ...lookups, failing, omitted, are_unused: isKnown } };
}

/** Returns names that `omitUnusedLookups` is certain to leave out, judging by layers that are not resolved yet. */
export async function predictOmittedLookups(
  store: Pick<EstateStore, 'getSecretUses'>,
  { master, minion_id: id, keys }: ExplainResponse,
  layered: ReadonlyMap<string, LayeredPillarKey>,
  wanted: readonly string[],
): Promise<Set<string>> {
  if (keys.length <= MAX_UNKNOWN_LISTED) return new Set();
  const isOmittable = (key: Key) => {
    const layers = layered.get(key.name);
    return (
      getLookupName(key.name) !== undefined &&
      layers !== undefined &&
      isHiddenKey(layers) &&
      !isPreviewed(key)
    );
  };
  const [use] = await store.getSecretUses([{ master, id }]);
  const bySharedName = Map.groupBy(keys, ({ name }) => toSharedName(name));
  const neededNames = new Set([
    ...(use?.lookups ?? []).map(({ name }) => toLookupPillarName({ name })),
    ...wanted.map((name) => toLookupPillarName({ name })),
    ...keys.filter((key) => !isOmittable(key)).map(({ name }) => toSharedName(name)),
  ]);
  // The loop also visits the names that it adds.
  for (const name of neededNames)
    for (const key of bySharedName.get(name) ?? [])
      for (const layer of layered.get(key.name)?.layers ?? [])
        for (const target of findReferenceTargets(layer) ?? []) neededNames.add(toSharedName(target));
  const unneeded = [...bySharedName].filter(([name]) => !neededNames.has(name));
  if (unneeded.length <= MAX_UNKNOWN_LISTED) return new Set();
  return new Set(unneeded.flatMap(([, values]) => values.map(({ name }) => name)));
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
