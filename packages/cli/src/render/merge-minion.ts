import type { PillarRecord } from '@colonnade/estate-store';
import {
  AUTO_ENV,
  buildMinionNameFacts,
  buildPillar,
  type CollectionTree,
  dropUnreferencedHiddenKeys,
  mergeScopes,
  resolveScopes,
  toLayeredPillarKeys,
  withAncestors,
  withPolicies,
} from '@colonnade/merge';
import type { Value, ValueObject } from '@colonnade/value';

/**
 * Follows the same steps as pillar-merger does. The caller decrypts the secrets of `keys`, and then calls `build`.
 * @throws ColonnadeError `value_invalid`, and so does `build`
 */
export function prepareMinionMerge(
  minion: { master: string; id: string; collections: readonly string[] },
  envs: readonly string[],
  tree: CollectionTree,
  getScopePillars: (scope: string) => readonly PillarRecord[],
) {
  const { scopes } = resolveScopes([AUTO_ENV, ...envs].join(), minion, tree);
  const merged = mergeScopes(scopes, getScopePillars);
  const allKeys = toLayeredPillarKeys(merged);
  const keys = dropUnreferencedHiddenKeys(allKeys);
  const build = (plaintexts: ReadonlyMap<PillarRecord, Value>, grains: ValueObject | undefined) => {
    const { pillar, marked } = buildPillar(
      keys,
      buildMinionNameFacts(minion.master, minion.id),
      plaintexts,
      grains,
    );
    return {
      pillar: withPolicies(pillar, merged, true),
      marked,
      collections: withAncestors(minion.collections, tree),
    };
  };
  return { scopes, allKeys, keys, build };
}
