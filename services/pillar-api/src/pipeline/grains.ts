import { decodeTree, minionEnv, zInventoryFacts } from '@colonnade/contracts';
import type { EstateStore, MinionRecord, Mutation, OutboxDraft } from '@colonnade/estate-store';
import {
  AUTO_ENV,
  type CollectionTree,
  getInventoryGrains,
  listPillarGrainPaths,
  pickGrains,
  resolveScopes,
} from '@colonnade/merge';
import { type ValueObject, valuesEqual } from '@colonnade/value';
import { hasOutlines } from '../effects/reference-cache.ts';
import { GRAINS_TARGET } from '../effects/reference-graph.ts';
import { indexCollections } from '../estate/collection-index.ts';
import { buildMinionEvent } from '../estate/estate-events.ts';
import { batchKeys } from '../estate/key-batches.ts';
import type { ChangeEvaluation } from '../estate/pipeline-types.ts';
import { formatMinionKey } from '../minions/reach.ts';
import type { MinionComparisonDeps } from './compare.ts';
import { computeGrainsBasis } from './conflict-claims.ts';

type Store = MinionComparisonDeps['store'] &
  Pick<EstateStore, 'pickInventories' | 'listCollections' | 'getMaster'>;

/**
 * Finds inventories that change a grain referenced by one of their minion's pillars. Protections apply to these
 * inventories, and their minions get a `minion.updated` event so that hooks and subscribers refresh them.
 */
export async function addGrainChangeEffects(
  deps: MinionComparisonDeps & { store: Store },
  mutations: readonly Mutation[],
): Promise<Pick<ChangeEvaluation, 'mutations' | 'events' | 'basis' | 'changedGrains'>> {
  const { store, references } = deps;
  const inventories = new Map(
    mutations.flatMap((mutation) =>
      mutation.kind === 'inventory.put' ? [[formatMinionKey(mutation.record), mutation.record]] : [],
    ),
  );
  if (
    inventories.size === 0 ||
    !(await hasOutlines(store)) ||
    !(await references()).referrers.has(GRAINS_TARGET)
  )
    return { mutations, events: [] };
  const clock = await deps.clock.read();
  const readPaths = createPathReader(store);
  const changedMinions = new Map<string, MinionRecord>();
  const changedGrains = new Set<string>();
  const events: OutboxDraft[] = [];
  for await (const keys of batchKeys(inventories.keys())) {
    const stored = await store.pickInventories(keys);
    for (const [key, minion] of await store.pickMinions(keys)) {
      const before = getInventoryGrains(stored.get(key));
      const after = getInventoryGrains(inventories.get(key));
      if (minion === undefined || valuesEqual(before, after)) continue;
      const names = listChangedGrains(before, after, await readPaths(minion));
      if (names.length === 0) continue;
      for (const name of names) changedGrains.add(name);
      changedMinions.set(key, minion);
      events.push(
        buildMinionEvent('minion.updated', minion, decodeTree(zInventoryFacts, inventories.get(key)?.facts)),
      );
    }
  }
  const markIfChanged = (mutation: Mutation): Mutation =>
    mutation.kind === 'inventory.put' && changedMinions.has(formatMinionKey(mutation.record))
      ? { ...mutation, isHarmless: false }
      : mutation;
  const toScopes = (minions: Iterable<{ master: string; id: string }>) =>
    Array.from(minions, ({ master, id }) => minionEnv(id, master));
  const basis = computeGrainsBasis(clock, toScopes(inventories.values()), toScopes(changedMinions.values()));
  return { mutations: mutations.map(markIfChanged), events, basis, changedGrains };
}

function listChangedGrains(
  before: ValueObject,
  after: ValueObject,
  paths: readonly (readonly string[])[],
): string[] {
  return paths
    .filter((path) => !valuesEqual(pickGrains(before, [path]), pickGrains(after, [path])))
    .map(([name = '']) => name);
}

/**
 * Returns a function that lists the grains referenced in a minion's scopes. Overridden references count too, because
 * the minion receives them when it asks for a single scope.
 */
function createPathReader(store: Store) {
  const byScope = new Map<string, (readonly string[])[]>();
  let tree: CollectionTree | undefined;
  return async (minion: MinionRecord) => {
    tree ??= indexCollections(await store.listCollections()).tree;
    const collections = minion.collections.filter((id) => tree?.get(id));
    const envs = (await store.getMaster(minion.master))?.envs ?? [];
    const scopes = [...resolveScopes(AUTO_ENV, { ...minion, collections }, tree).scopes, ...envs];
    for (const scope of new Set(scopes).difference(byScope))
      byScope.set(
        scope,
        (await store.pickPillars({ pillarenv: [scope], hasOutline: true })).flatMap(listPillarGrainPaths),
      );
    return scopes.flatMap((scope) => byScope.get(scope) ?? []);
  };
}
