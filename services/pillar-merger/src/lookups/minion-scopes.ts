import {
  AUTO_ENV,
  type EstateLookup,
  listPillarGrainPaths,
  memoize,
  resolveScopes,
  type Scope,
} from '@colonnade/merge';
import type { MinionScopes } from './used-digest.ts';

const refersToGrains = memoize((scope: Scope) =>
  scope.some((record) => listPillarGrainPaths(record).length > 0),
);

/**
 * Copies what a minion's digests depend on, because a view of the cache is valid only during its read.
 * @param plannedScopes the request's, which are the minion's own if it asked for `auto`
 * @returns undefined if the minion is not registered
 */
export function captureMinionScopes(
  view: EstateLookup,
  { master, minionId, pillarenv }: { master: string; minionId: string; pillarenv: string },
  plannedScopes: readonly string[] | undefined,
): MinionScopes | undefined {
  const minion = view.minion(master, minionId);
  if (minion === undefined) return undefined;
  const masterRecord = view.master(master);
  const tree = view.tree();
  const isUnmigrated = view.isUnmigrated?.() === true;
  const scopes =
    (pillarenv === AUTO_ENV ? plannedScopes : undefined) ??
    resolveScopes(AUTO_ENV, minion, tree, undefined, !isUnmigrated).scopes;
  const records = new Map(scopes.map((scope) => [scope, view.scope(scope)]));
  const needsGrains = [...records.values()].some(refersToGrains);
  const inventory = needsGrains ? view.inventory(master, minionId) : undefined;
  const captured: EstateLookup = {
    master: () => masterRecord,
    minion: () => minion,
    inventory: () => inventory,
    task: () => undefined,
    tree: () => tree,
    scope: (pillarenv) => records.get(pillarenv) ?? [],
    isUnmigrated: () => isUnmigrated,
  };
  return { view: captured, master, minionId, scopes };
}
