import { mapBeforeAfter } from './before-after.ts';
import type { ComparisonPlan } from './comparison-plan.ts';
import { collectSharedScopes, createScopeReader } from './estate-diff.ts';
import type { ScopePillars } from './merging.ts';
import { findReachableNames } from './reference-graph.ts';

export type ScopeLoader = ReturnType<typeof createScopeLoader>;

/** Reads the pillars that a comparison needs. `sides` and `loaded` grow with each call of `loadShared`. */
export function createScopeLoader({
  view,
  change,
  graphs,
  options,
  schemaChange,
  watcher,
  names,
}: ComparisonPlan) {
  const readBoth = createScopeReader(view, findReachableNames(graphs, 'targets', names), change.pillars);
  const read: typeof readBoth = async (scopes) => {
    const [before, after] = await readBoth(scopes);
    await watcher?.prepare([...before.values(), ...after.values()].flatMap((scope) => [...scope.values()]));
    return [options.againstEmpty ? new Map() : before, after];
  };
  const sides = mapBeforeAfter(change.fleets, ({ tree, envs }, i) => ({
    tree,
    envs,
    getMaster: (master: string) => change.getMasters(master)[i],
    scopes: new Map<string, ScopePillars>(),
    schemas: schemaChange.sides[i],
  }));
  const loaded = new Set<string>();
  const loadedFor = new Set<string>();
  /** Reads the shared scopes of the members of these collections, unless they have been read. */
  const loadShared = async (collections: readonly string[]) => {
    const newCollections = new Set(collections).difference(loadedFor);
    for (const id of newCollections) loadedFor.add(id);
    const unread = [...collectSharedScopes(change.fleets, newCollections).difference(loaded)];
    for (const scope of unread) loaded.add(scope);
    for (const [i, scopes] of (await read(unread)).entries())
      for (const [scope, pillars] of scopes) sides[i]?.scopes.set(scope, pillars);
  };
  return { sides, loaded, read, loadShared };
}
