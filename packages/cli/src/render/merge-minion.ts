import type { PillarRecord } from '@colonnade/estate-store';
import {
  AUTO_ENV,
  buildMinionNameFacts,
  buildPillar,
  type CollectionTree,
  dropUnreferencedHiddenKeys,
  mergePillarScopes,
  resolveScopes,
  toLayeredPillarKeys,
  withAncestors,
  withPolicies,
} from '@colonnade/merge';
import type { Value, ValueObject } from '@colonnade/value';

type Minion = { master: string; id: string; collections: readonly string[] };

export function listMinionScopes(
  minion: Minion,
  envs: readonly string[],
  tree: CollectionTree,
): readonly string[] {
  return resolveScopes([AUTO_ENV, ...envs].join(), minion, tree).scopes;
}

/**
 * Follows the same steps as pillar-merger does. The caller decrypts the secrets of `keys`, and then calls `build`.
 * @throws ColonnadeError `value_invalid`, and so does `build`
 */
export function prepareMinionMerge(
  minion: Minion,
  envs: readonly string[],
  tree: CollectionTree,
  getScopePillars: (scope: string) => readonly PillarRecord[],
) {
  const merged = mergePillarScopes(listMinionScopes(minion, envs, tree), getScopePillars);
  const keys = dropUnreferencedHiddenKeys(toLayeredPillarKeys(merged));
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
  return { keys, build };
}
