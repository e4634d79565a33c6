import { collectionEnv, isWholeSecret, MERGE_OPTIONS, parseEnv } from '@colonnade/contracts';
import type { EstateView, Mutation, PickReads, PillarRecord } from '@colonnade/estate-store';
import { BASE_ENV, grainsOf } from '@colonnade/merge';
import type { ValueObject } from '@colonnade/value';
import { indexCollections } from '../estate/collection-index.ts';
import { keyOf } from '../minions/reach.ts';
import type { Both } from './compare.ts';
import { GRAINS } from './graph.ts';
import type { Scope } from './merging.ts';
import {
  EVERY_NAME,
  type Fleet,
  type Minion,
  minionKeyOf,
  mutateCollections,
  mutateFleet,
  mutateMinions,
  mutatePillars,
  namesOf,
  type PillarChanges,
  pidOf,
} from './mutated.ts';
import { inPieces } from './pieces.ts';

/** The changes that a set of mutations makes to one snapshot of the estate. */
export type EstateChange = {
  pillars: PillarChanges;
  /** Maps each whole secret that only moves, as it will be stored, to a copy with its earlier ciphertext. */
  reencrypted: ReadonlyMap<PillarRecord, PillarRecord>;
  fleets: Both<Fleet>;
  /** The changed minions before and after, keyed by `master/id`. */
  minions: Both<ReadonlyMap<string, Minion | undefined>>;
  /** The grains in the new inventories, keyed by `master/id`. */
  grains: ReadonlyMap<string, ValueObject>;
  /** Whether a collection's ancestors or a master's environments change. */
  movesScopes: boolean;
  /** The names of changed pillars, and those in the scopes that minions join or leave. */
  names: readonly string[];
};

/** With more names than this, reading the whole scopes is cheaper than looking up each name. */
const MAX_NAMES_PER_QUERY = 50;

/**
 * Reads the stored pillars that the mutations change, keyed by pid.
 * @param preloaded pillars that need not be read again
 */
export async function readStored(
  store: Pick<PickReads, 'pickPillars'>,
  mutations: readonly Mutation[],
  preloaded: readonly PillarRecord[] = [],
): Promise<Map<string, PillarRecord>> {
  const stored = new Map(preloaded.map((pillar) => [pillar.pid, pillar]));
  const unread = mutations.flatMap((mutation) => pidOf(mutation) ?? []).filter((pid) => !stored.has(pid));
  for await (const pid of inPieces(unread))
    for (const pillar of await store.pickPillars({ pid })) stored.set(pillar.pid, pillar);
  return stored;
}

export async function readChange(view: EstateView, mutations: readonly Mutation[]): Promise<EstateChange> {
  const pillars = mutatePillars(mutations, await readStored(view, mutations));
  const masters = (await Array.fromAsync(view.pages('masters'))).flat();
  const fleet = {
    ...indexCollections(await view.listCollections()),
    envs: new Map(masters.map(({ id, envs }) => [id, envs])),
  };
  const fleets = [fleet, mutateFleet(mutations, fleet)] as const;
  const stored = await readMinions(
    view,
    mutations.flatMap((mutation) => minionKeyOf(mutation) ?? []),
  );
  const minions = [stored, mutateMinions(mutations, stored)] as const;

  const moved = [...mutateCollections(mutations, fleet.collections)].flatMap(([id, after]) => {
    const before = fleet.collections.get(id);
    return before === undefined || before.parentId === after?.parentId ? [] : id;
  });
  const envs = [...fleet.envs].flatMap(([id, masterEnvs]) => [
    ...new Set(masterEnvs).symmetricDifference(new Set(fleets[1].envs.get(id))),
  ]);
  const joined = [...minions[1]].flatMap(([key, after]) => {
    const lists = [stored.get(key)?.collections ?? [], after?.collections ?? []];
    return after === undefined || lists[0]?.join() === lists[1]?.join() ? [] : lists.flat();
  });
  const branches = listBranchScopes(fleets, [...moved, ...joined]);
  const names = new Set(namesOf([...pillars.removed, ...pillars.added]));
  const addNamesIn = async (scopes: ReadonlySet<string>) => {
    for await (const pillarenv of inPieces(scopes))
      for (const name of namesOf(await view.pickPillars({ pillarenv }))) names.add(name);
  };
  await addNamesIn(new Set([...branches, ...envs]));
  // A strategy matters only for a name with several layers, and at most one of those is a minion's own.
  if (names.has(EVERY_NAME)) await addNamesIn(sharedScopesOf(fleets));
  const inventories = mutations.flatMap((mutation) =>
    mutation.kind === 'inventory.put' ? mutation.record : [],
  );
  const grains = new Map(inventories.map((inventory) => [keyOf(inventory), grainsOf(inventory)]));
  if (grains.size > 0) names.add(GRAINS);
  const movesScopes = moved.length + envs.length > 0;
  const reencrypted = findReencrypted(mutations, pillars);
  return { pillars, reencrypted, fleets, minions, grains, movesScopes, names: [...names] };
}

function findReencrypted(mutations: readonly Mutation[], { removed, added }: PillarChanges) {
  // Only a move from a repository's files has `isSecret`, and that move may change the value too.
  const moves = mutations.filter(
    (mutation) => mutation.kind === 'pillar.move' && mutation.isSecret === undefined,
  );
  const pids = new Set(moves.map(pidOf));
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
  view: Pick<PickReads, 'pickMinions'>,
  keys: Iterable<string>,
): Promise<Map<string, Minion | undefined>> {
  const minions = new Map<string, Minion | undefined>();
  for await (const batch of inPieces(keys))
    for (const [key, minion] of await view.pickMinions(batch)) minions.set(key, minion);
  return minions;
}

export async function readGrains(
  view: Pick<PickReads, 'pickInventories'>,
  keys: Iterable<string>,
  change: EstateChange,
): Promise<Map<string, Both<ValueObject>>> {
  const grains = new Map<string, Both<ValueObject>>();
  for await (const batch of inPieces(keys)) {
    const inventories = await view.pickInventories(batch);
    for (const key of batch) {
      const stored = grainsOf(inventories.get(key));
      grains.set(key, [stored, change.grains.get(key) ?? stored]);
    }
  }
  return grains;
}

/**
 * Returns `base`, the environments, and the branches of these collections, from both before and after the change.
 * @param ids all collections by default
 */
export function sharedScopesOf(fleets: Both<Fleet>, ids?: Iterable<string>): Set<string> {
  const envs = fleets.flatMap((fleet) => [...fleet.envs.values()].flat());
  const branches = listBranchScopes(
    fleets,
    ids ?? fleets.flatMap(({ collections }) => [...collections.keys()]),
  );
  return new Set([BASE_ENV, ...envs, ...branches]);
}

/** Returns those of the scopes that are `base`, an environment or a collection, before or after the change. */
export function keepShared(fleets: Both<Fleet>, scopes: Iterable<string>): string[] {
  const distinct = [...new Set(scopes)];
  const shared = sharedScopesOf(fleets, collectionsIn(distinct));
  return distinct.filter((scope) => shared.has(scope));
}

export function collectionsIn(scopes: readonly string[]): string[] {
  return scopes.map(parseEnv).flatMap((env) => (env.kind === 'collection' ? env.collectionId : []));
}

function listBranchScopes(fleets: Both<Fleet>, ids: Iterable<string>): string[] {
  const distinct = [...new Set(ids)];
  return fleets.flatMap(({ tree }) =>
    distinct.flatMap(tree.branch).map((id) => collectionEnv(id, tree.get(id)?.owner)),
  );
}

/**
 * Returns a function that reads these names and the merge options from the given scopes, before and after the changes.
 */
export function createScopeReader(
  view: PickReads,
  names: ReadonlySet<string>,
  { removed, added }: PillarChanges,
) {
  const namesToRead = new Set(names).add(MERGE_OPTIONS);
  const name = namesToRead.size > MAX_NAMES_PER_QUERY ? undefined : [...namesToRead];
  const removedPids = new Set(removed.map(({ pid }) => pid));
  const addedByScope = Map.groupBy(added, ({ pillarenv }) => pillarenv);
  const groupByScope = (pillars: readonly PillarRecord[]): Map<string, Scope> => {
    const scopes = new Map<string, Map<string, PillarRecord>>();
    for (const pillar of pillars)
      if (namesToRead.has(pillar.name))
        scopes.set(pillar.pillarenv, (scopes.get(pillar.pillarenv) ?? new Map()).set(pillar.name, pillar));
    return scopes;
  };
  return async (scopes: readonly string[]): Promise<Both<ReadonlyMap<string, Scope>>> => {
    const batches: (readonly PillarRecord[])[] = [];
    for await (const pillarenv of inPieces(scopes)) batches.push(await view.pickPillars({ pillarenv, name }));
    const stored = batches.flat();
    const remaining = stored.filter(({ pid }) => !removedPids.has(pid));
    return [
      groupByScope(stored),
      groupByScope([...remaining, ...scopes.flatMap((scope) => addedByScope.get(scope) ?? [])]),
    ];
  };
}
