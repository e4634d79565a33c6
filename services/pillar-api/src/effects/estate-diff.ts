import {
  collectionEnv,
  isServiceMember,
  isWholeSecret,
  LOOKUP_COLLECTION_SUFFIX,
  MERGE_OPTIONS_PILLAR,
  parseEnv,
} from '@colonnade/contracts';
import type { BatchLookups, EstateView, Mutation, PillarRecord } from '@colonnade/estate-store';
import { BASE_ENV, getInventoryGrains } from '@colonnade/merge';
import type { ValueObject } from '@colonnade/value';
import { indexCollections } from '../estate/collection-index.ts';
import { batchKeys } from '../estate/key-batches.ts';
import { formatMinionKey } from '../minions/reach.ts';
import type { BeforeAfter } from './before-after.ts';
import type { ScopePillars } from './merging.ts';
import { GRAINS_TARGET } from './reference-graph.ts';
import {
  type CollectionsAndEnvs,
  computeCollectionChanges,
  computeCollectionsAndEnvsAfter,
  computeMinionChanges,
  computePillarChanges,
  EVERY_NAME,
  getExistingPid,
  getMutatedMinionKey,
  listAffectedNames,
  type MinionMemberships,
  type PillarChanges,
} from './simulate-mutations.ts';

/** The changes that a set of mutations makes to one snapshot of the estate. */
export type EstateDiff = {
  pillars: PillarChanges;
  /** Maps each whole secret that only moves, as it will be stored, to a copy with its earlier ciphertext. */
  reencrypted: ReadonlyMap<PillarRecord, PillarRecord>;
  fleets: BeforeAfter<CollectionsAndEnvs>;
  /** The changed minions before and after, keyed by `master/id`. */
  minions: BeforeAfter<ReadonlyMap<string, MinionMemberships | undefined>>;
  /** Returns the master that a minion of this master has before and after the change. */
  getMasters(master: string): BeforeAfter<string>;
  /** The grains in the new inventories, keyed by `master/id`. */
  grains: ReadonlyMap<string, ValueObject>;
  /** Whether a collection's ancestors or a master's environments change. */
  movesScopes: boolean;
  /** The collections that get another parent or lose theirs. */
  movedCollections: readonly string[];
  /** The masters that gain or lose an environment. */
  envMasters: readonly string[];
  /** The names of changed pillars, and those in the scopes that minions join or leave. */
  names: readonly string[];
};

export type RecordDiff = Omit<EstateDiff, 'names'>;

/** With more names than this, reading the whole scopes is cheaper than looking up each name. */
const MAX_NAMES_PER_QUERY = 50;

/**
 * Reads the stored pillars that the mutations change, keyed by pid.
 * @param preloaded pillars that need not be read again
 */
export async function readStoredPillars(
  store: Pick<BatchLookups, 'pickPillars'>,
  mutations: readonly Mutation[],
  preloaded: readonly PillarRecord[] = [],
): Promise<Map<string, PillarRecord>> {
  const stored = new Map(preloaded.map((pillar) => [pillar.pid, pillar]));
  const unread = mutations
    .flatMap((mutation) => getExistingPid(mutation) ?? [])
    .filter((pid) => !stored.has(pid));
  for await (const pid of batchKeys(unread))
    for (const pillar of await store.pickPillars({ pid })) stored.set(pillar.pid, pillar);
  return stored;
}

/** @param newMaster see `EffectsOptions` */
export async function readEstateDiff(
  view: EstateView,
  mutations: readonly Mutation[],
  newMaster?: string,
): Promise<EstateDiff> {
  const diff = await readRecordDiff(view, mutations, newMaster);
  const { pillars, fleets, minions, getMasters, grains } = diff;
  const joined = [...minions[1]].flatMap(([key, after]) => {
    if (after === undefined) return [];
    const previousIds = minions[0].get(key)?.collections ?? [];
    const ids = [...previousIds, ...after.collections];
    if (getMasters(after.master)[1] !== after.master) return ids;
    if (previousIds.join() === after.collections.join()) return [];
    // `MASTER.secrets` can hold thousands of names. It always comes right after `base`, so only its ancestors can move.
    const secretsId = after.master + LOOKUP_COLLECTION_SUFFIX;
    if (isServiceMember(after) || !previousIds.includes(secretsId) || !after.collections.includes(secretsId))
      return ids;
    const parents = fleets.flatMap(({ collections }) => collections.get(secretsId)?.parentId ?? []);
    return [...ids.filter((id) => id !== secretsId), ...parents];
  });
  const branches = listBranchScopes(fleets, [...listMovedCollections(mutations, fleets[0]), ...joined]);
  const names = new Set(listAffectedNames([...pillars.removed, ...pillars.added]));
  const addNamesIn = async (scopes: ReadonlySet<string>) => {
    for await (const pillarenv of batchKeys(scopes))
      for (const name of listAffectedNames(await view.pickPillars({ pillarenv }))) names.add(name);
  };
  await addNamesIn(new Set([...branches, ...[...findChangedEnvs(fleets).values()].flat()]));
  // A strategy matters only for a name with several layers, and at most one of those is a minion's own.
  if (names.has(EVERY_NAME)) await addNamesIn(collectSharedScopes(fleets));
  if (grains.size > 0) names.add(GRAINS_TARGET);
  return { ...diff, names: [...names] };
}

/** Like `readEstateDiff`, but reads no whole scopes. */
export async function readRecordDiff(
  view: EstateView,
  mutations: readonly Mutation[],
  newMaster?: string,
): Promise<RecordDiff> {
  const pillars = computePillarChanges(mutations, await readStoredPillars(view, mutations));
  const masters = (await Array.fromAsync(view.pages('masters'))).flat();
  const fleet = {
    ...indexCollections(await view.listCollections()),
    envs: new Map(masters.map(({ id, envs }) => [id, envs])),
  };
  const fleets = [fleet, computeCollectionsAndEnvsAfter(mutations, fleet)] as const;
  const stored = await readMinions(
    view,
    mutations.flatMap((mutation) => getMutatedMinionKey(mutation) ?? []),
  );
  const moved = listMovedCollections(mutations, fleet);
  const envMasters = [...findChangedEnvs(fleets).keys()];
  const inventories = mutations.flatMap((mutation) =>
    mutation.kind === 'inventory.put' ? mutation.record : [],
  );
  return {
    pillars,
    reencrypted: findReencrypted(mutations, pillars),
    fleets,
    minions: [stored, computeMinionChanges(mutations, stored)],
    getMasters: (master) => [master, newMaster ?? master],
    grains: new Map(
      inventories.map((inventory) => [formatMinionKey(inventory), getInventoryGrains(inventory)]),
    ),
    movesScopes: moved.length + envMasters.length > 0,
    movedCollections: moved,
    envMasters,
  };
}

/** Lists the collections that get another parent, or lose theirs. */
export function listMovedCollections(
  mutations: readonly Mutation[],
  { collections }: CollectionsAndEnvs,
): string[] {
  return [...computeCollectionChanges(mutations, collections)].flatMap(([id, after]) => {
    const before = collections.get(id);
    return before === undefined || before.parentId === after?.parentId ? [] : id;
  });
}

/** Returns the environments that masters gain or lose, by master. */
function findChangedEnvs([before, after]: EstateDiff['fleets']): Map<string, string[]> {
  const changes = Array.from(before.envs, ([id, envs]): [string, string[]] => [
    id,
    [...new Set(envs).symmetricDifference(new Set(after.envs.get(id)))],
  ]);
  return new Map(changes.filter(([, envs]) => envs.length > 0));
}

function findReencrypted(mutations: readonly Mutation[], { removed, added }: PillarChanges) {
  // Only a move from a repository's files has `isSecret`, and that move may change the value too.
  const moves = mutations.filter(
    (mutation) => mutation.kind === 'pillar.move' && mutation.isSecret === undefined,
  );
  const pids = new Set(moves.map(getExistingPid));
  const previousValues = new Map(
    removed
      .filter((pillar) => pids.has(pillar.pid) && isWholeSecret(pillar))
      .map((pillar) => [pillar.pid, pillar.value]),
  );
  return new Map(
    added.flatMap((pillar) => {
      const value = previousValues.get(pillar.pid);
      return value === undefined ? [] : [[pillar, { ...pillar, value }] as const];
    }),
  );
}

export async function readMinions(
  view: Pick<BatchLookups, 'pickMinions'>,
  keys: Iterable<string>,
): Promise<Map<string, MinionMemberships | undefined>> {
  const minions = new Map<string, MinionMemberships | undefined>();
  for await (const batch of batchKeys(keys))
    for (const [key, minion] of await view.pickMinions(batch)) minions.set(key, minion);
  return minions;
}

export async function readGrainsBeforeAfter(
  view: Pick<BatchLookups, 'pickInventories'>,
  keys: Iterable<string>,
  change: EstateDiff,
): Promise<Map<string, BeforeAfter<ValueObject>>> {
  const grains = new Map<string, BeforeAfter<ValueObject>>();
  for await (const batch of batchKeys(keys)) {
    const inventories = await view.pickInventories(batch);
    for (const key of batch) {
      const stored = getInventoryGrains(inventories.get(key));
      grains.set(key, [stored, change.grains.get(key) ?? stored]);
    }
  }
  return grains;
}

/**
 * Returns `base`, the environments, and the branches of these collections, from both before and after the change.
 * @param ids all collections by default
 */
export function collectSharedScopes(
  fleets: BeforeAfter<CollectionsAndEnvs>,
  ids?: Iterable<string>,
): Set<string> {
  const envs = fleets.flatMap((fleet) => [...fleet.envs.values()].flat());
  const branches = listBranchScopes(
    fleets,
    ids ?? fleets.flatMap(({ collections }) => [...collections.keys()]),
  );
  return new Set([BASE_ENV, ...envs, ...branches]);
}

/** Returns those of the scopes that are `base`, an environment or a collection, before or after the change. */
export function filterSharedScopes(
  fleets: BeforeAfter<CollectionsAndEnvs>,
  scopes: Iterable<string>,
): string[] {
  const distinct = [...new Set(scopes)];
  const shared = collectSharedScopes(fleets, extractCollectionIds(distinct));
  return distinct.filter((scope) => shared.has(scope));
}

export function extractCollectionIds(scopes: readonly string[]): string[] {
  return scopes.map(parseEnv).flatMap((env) => (env.kind === 'collection' ? env.collectionId : []));
}

export function listBranchScopes(fleets: readonly CollectionsAndEnvs[], ids: Iterable<string>): string[] {
  const distinct = [...new Set(ids)];
  return fleets.flatMap(({ tree }) =>
    distinct.flatMap(tree.branch).map((id) => collectionEnv(id, tree.get(id)?.owner)),
  );
}

/**
 * Returns a function that reads these names and the merge options from the given scopes, before and after the changes.
 */
export function createScopeReader(
  view: BatchLookups,
  names: ReadonlySet<string>,
  { removed, added }: PillarChanges,
) {
  const namesToRead = new Set(names).add(MERGE_OPTIONS_PILLAR);
  const name = namesToRead.size > MAX_NAMES_PER_QUERY ? undefined : [...namesToRead];
  const removedPids = new Set(removed.map(({ pid }) => pid));
  const addedByScope = Map.groupBy(added, ({ pillarenv }) => pillarenv);
  const groupByScope = (pillars: readonly PillarRecord[]): Map<string, ScopePillars> => {
    const scopes = new Map<string, Map<string, PillarRecord>>();
    for (const pillar of pillars)
      if (namesToRead.has(pillar.name))
        scopes.set(pillar.pillarenv, (scopes.get(pillar.pillarenv) ?? new Map()).set(pillar.name, pillar));
    return scopes;
  };
  return async (scopes: readonly string[]): Promise<BeforeAfter<ReadonlyMap<string, ScopePillars>>> => {
    const batches: (readonly PillarRecord[])[] = [];
    for await (const pillarenv of batchKeys(scopes))
      batches.push(await view.pickPillars({ pillarenv, name }));
    const stored = batches.flat();
    const remaining = stored.filter(({ pid }) => !removedPids.has(pid));
    return [
      groupByScope(stored),
      groupByScope([...remaining, ...scopes.flatMap((scope) => addedByScope.get(scope) ?? [])]),
    ];
  };
}
