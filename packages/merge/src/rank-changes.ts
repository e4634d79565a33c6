// Finds the values that would change when a store is migrated, because `MASTER.secrets` then ranks below other collections.
import {
  collectionEnv,
  formatShortList,
  LOOKUP_COLLECTION_SUFFIX,
  MERGE_OPTIONS_PILLAR,
  minionEnv,
} from '@colonnade/contracts';
import type {
  CollectionRecord,
  MasterRecord,
  MinionRecord,
  PillarRecord,
} from '@colonnade/contracts/records';
import { type Value, valuesEqual } from '@colonnade/value';
import { getDeliveryWay, listReferencedNames, withReferencedRecords } from './delivery.ts';
import { toLayeredPillarKeys } from './layers.ts';
import { mergeScopes } from './merge-scopes.ts';
import { createOutlineResolver } from './outlines/resolve.ts';
import { buildMinionNameFacts } from './outlines/resolver-state.ts';
import { AUTO_ENV, resolveScopes } from './scopes.ts';
import { createCollectionTree } from './tree.ts';
import { unlessInvalid } from './unless-invalid.ts';

type Minion = Pick<MinionRecord, 'master' | 'id' | 'collections'>;
export type RankedEstate = {
  collections: readonly CollectionRecord[];
  masters: readonly Pick<MasterRecord, 'id' | 'envs'>[];
  minions: readonly Minion[];
  pillars: readonly PillarRecord[];
};
type ScopeIndex = {
  byName: ReadonlyMap<string, PillarRecord[]>;
  /** The scope's references, by the name that they refer to. */
  byTarget: ReadonlyMap<string, { record: PillarRecord }[]>;
};

const MAX_LISTED_MINIONS = 10;

/**
 * Returns a sentence for each pillar that would newly override one in `MASTER.secrets`, and so change what a minion gets
 * or looks up. Nothing is decrypted, so two secrets count as different.
 */
export function describeRankChanges({ collections, masters, minions, pillars }: RankedEstate): string[] {
  const tree = createCollectionTree(collections);
  const byScope = indexScopes(pillars);
  const toIndexes = (scopes: readonly string[]) => scopes.flatMap((scope) => byScope.get(scope) ?? []);
  const changes: { pillar: PillarRecord; minion: Minion }[] = [];
  for (const { id: master, envs } of masters) {
    const secrets = tree.get(master + LOOKUP_COLLECTION_SUFFIX);
    if (secrets === undefined) continue;
    const secretsScope = collectionEnv(secrets.id, secrets.owner);
    const overridesByScope = Map.groupBy(
      pillars.filter(({ name }) => byScope.get(secretsScope)?.byName.has(name)),
      ({ pillarenv }) => pillarenv,
    );
    const findOverrides = (minion: Minion) =>
      [AUTO_ENV, ...envs.map((env) => `${AUTO_ENV},${env}`)].flatMap((pillarenv) => {
        const before = resolveScopes(pillarenv, minion, tree, envs, false).scopes;
        const after = resolveScopes(pillarenv, minion, tree, envs).scopes;
        const promoted = before
          .slice(after.indexOf(secretsScope), before.indexOf(secretsScope))
          .flatMap((scope) => overridesByScope.get(scope) ?? []);
        if (promoted.length === 0) return [];
        return keepEffective(promoted, minion, { before: toIndexes(before), after: toIndexes(after) });
      });
    const overridesByGroup = new Map<string, Set<PillarRecord>>();
    for (const minion of minions.filter((other) => other.master === master)) {
      const group = `${minion.collections} ${byScope.has(minionEnv(minion.id, master)) ? minion.id : ''}`;
      const overrides = overridesByGroup.get(group) ?? new Set(unlessInvalid(() => findOverrides(minion)));
      overridesByGroup.set(group, overrides);
      for (const pillar of overrides) changes.push({ pillar, minion });
    }
  }
  const groups = Map.groupBy(changes, ({ pillar, minion }) => {
    const secrets = minion.master + LOOKUP_COLLECTION_SUFFIX;
    return `${pillar.name} in the collection ${pillar.tgtId} would override the one in ${secrets}`;
  });
  return Array.from(groups, ([change, group]) => {
    const names = group.map(({ minion }) => `${minion.master}/${minion.id}`);
    return `${change}, for ${formatShortList(names, MAX_LISTED_MINIONS)}. To keep the current value, rename or delete the override. To use the override, put those minions in its collection by name, after any others`;
  }).sort();
}

/** Every minion may have pillars of its own, so the work for each must not grow with the size of the shared scopes. */
function indexScopes(pillars: readonly PillarRecord[]): Map<string, ScopeIndex> {
  const indexes = new Map<string, ScopeIndex>();
  for (const [scope, records] of Map.groupBy(pillars, ({ pillarenv }) => pillarenv)) {
    const references = records.flatMap((record) =>
      (unlessInvalid(() => listReferencedNames(record)) ?? []).map((target) => ({ record, target })),
    );
    indexes.set(scope, {
      byName: Map.groupBy(records, ({ name }) => name),
      byTarget: Map.groupBy(references, ({ target }) => target),
    });
  }
  return indexes;
}

/** Keeps the overrides on which a value depends that differs between the two orders. */
function keepEffective(
  promoted: readonly PillarRecord[],
  minion: Minion,
  { before, after }: Record<'before' | 'after', readonly ScopeIndex[]>,
): PillarRecord[] {
  const resolveBefore = createDeliveryResolver(minion, before);
  const resolveAfter = createDeliveryResolver(minion, after);
  const differs = (name: string) => !valuesEqual(resolveBefore(name), resolveAfter(name));
  const findReferrers = (name: string) =>
    after.flatMap(({ byTarget }) => byTarget.get(name) ?? []).map(({ record }) => record);
  const explained = new Set<string>();
  const effective = promoted.filter((pillar) => {
    // This follows the references backward.
    const dependents = withReferencedRecords([pillar], findReferrers, ({ name }) => [name]);
    const changed = Array.from(dependents, ({ name }) => name).filter(differs);
    for (const name of changed) explained.add(name);
    return changed.length > 0;
  });
  const options = promoted.filter(({ name }) => name === MERGE_OPTIONS_PILLAR);
  if (options.length === 0) return effective;
  const names = after.flatMap(({ byName }) => [...byName.keys()]);
  return names.some((name) => !explained.has(name) && differs(name)) ? [...effective, ...options] : effective;
}

/** Returns a function that describes what a minion gets or looks up under a name. It is null if that is nothing. */
function createDeliveryResolver({ master, id }: Minion, scopes: readonly ScopeIndex[]) {
  const findKey = (name: string) => {
    const records = [MERGE_OPTIONS_PILLAR, name].flatMap((wanted) =>
      scopes.flatMap(({ byName }) => byName.get(wanted) ?? []),
    );
    return toLayeredPillarKeys(mergeScopes([name], () => records))[0];
  };
  const facts = buildMinionNameFacts(master, id);
  const options = { facts, grains: 'supposed', assumeGenerated: true } as const;
  const resolveName = (name: string): Value => {
    const key = findKey(name);
    const way = key && getDeliveryWay(key);
    if (way === undefined) return null;
    const { resolve, problems } = createOutlineResolver(findKey, options);
    const { value } = resolve(name);
    return problems.length === 0 ? [way, value] : null;
  };
  return (name: string) => unlessInvalid(() => resolveName(name)) ?? null;
}
