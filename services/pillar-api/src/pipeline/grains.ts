import { decodeTree, minionEnv, zInventoryFacts } from '@colonnade/contracts';
import type { EstateStore, MinionRecord, Mutation, OutboxDraft } from '@colonnade/estate-store';
import {
  AUTO_ENV,
  type CollectionTree,
  grainPathsIn,
  grainsOf,
  pickGrains,
  resolveScopes,
} from '@colonnade/merge';
import { valuesEqual } from '@colonnade/value';
import { GRAINS } from '../effects/graph.ts';
import { inPieces } from '../effects/pieces.ts';
import { hasOutlines } from '../effects/reference-cache.ts';
import { indexCollections } from '../estate/collection-index.ts';
import { minionEvent } from '../estate/estate-events.ts';
import type { Outcome } from '../estate/pipeline-types.ts';
import { keyOf } from '../minions/reach.ts';
import { basisOfGrains } from './claims.ts';
import type { EffectParts } from './compare.ts';

type Store = EffectParts['store'] & Pick<EstateStore, 'pickInventories' | 'listCollections' | 'getMaster'>;

/**
 * Finds inventories that change a grain referenced by one of their minion's pillars. Protections apply to these
 * inventories, and their minions get a `minion.updated` event so that hooks and subscribers refresh them.
 */
export async function completeGrains(
  deps: EffectParts & { store: Store },
  mutations: readonly Mutation[],
): Promise<Pick<Outcome, 'mutations' | 'events' | 'basis'>> {
  const { store, references } = deps;
  const inventories = new Map(
    mutations.flatMap((mutation) =>
      mutation.kind === 'inventory.put' ? [[keyOf(mutation.record), mutation.record]] : [],
    ),
  );
  if (inventories.size === 0 || !(await hasOutlines(store)) || !(await references()).referrers.has(GRAINS))
    return { mutations, events: [] };
  const clock = await deps.clock.read();
  const readPaths = createPathReader(store);
  const changed = new Map<string, MinionRecord>();
  const events: OutboxDraft[] = [];
  for await (const keys of inPieces(inventories.keys())) {
    const stored = await store.pickInventories(keys);
    for (const [key, minion] of await store.pickMinions(keys)) {
      const [before, after] = [grainsOf(stored.get(key)), grainsOf(inventories.get(key))];
      if (minion === undefined || valuesEqual(before, after)) continue;
      const paths = await readPaths(minion);
      if (valuesEqual(pickGrains(before, paths), pickGrains(after, paths))) continue;
      changed.set(key, minion);
      events.push(
        minionEvent('minion.updated', minion, decodeTree(zInventoryFacts, inventories.get(key)?.facts)),
      );
    }
  }
  const markIfChanged = (mutation: Mutation): Mutation =>
    mutation.kind === 'inventory.put' && changed.has(keyOf(mutation.record))
      ? { ...mutation, isHarmless: false }
      : mutation;
  const toScopes = (minions: Iterable<{ master: string; id: string }>) =>
    Array.from(minions, ({ master, id }) => minionEnv(id, master));
  const basis = basisOfGrains(clock, toScopes(inventories.values()), toScopes(changed.values()));
  return { mutations: mutations.map(markIfChanged), events, basis };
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
        (await store.pickPillars({ pillarenv: [scope], hasOutline: true })).flatMap(grainPathsIn),
      );
    return scopes.flatMap((scope) => byScope.get(scope) ?? []);
  };
}
