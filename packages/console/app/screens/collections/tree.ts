import type { Collection } from '../../api/fleet.ts';

/** The row for `base`, at the top of the tree, has no collection. */
export type Branch = { collection?: Collection; depth: number };
export type Tree = ReadonlyMap<string, Collection>;

/**
 * Lists parents before their children. A collection whose parent the user may not see appears at the top level.
 * @param roleCollections collections to list, along with their ancestors, before their siblings
 */
export function flatten(tree: Tree, roleCollections: readonly string[], hasBase: boolean): Branch[] {
  const priorityIds = new Set(roleCollections.flatMap((id) => branchOf(tree, id)));
  const sorted = [...tree.values()].sort(
    (a, b) => Number(priorityIds.has(b.id)) - Number(priorityIds.has(a.id)),
  );
  const children = Map.groupBy(sorted, ({ parent_id }) => (tree.has(parent_id ?? '') ? parent_id : null));
  const listDescendants = (id: string | null, depth: number): Branch[] =>
    (children.get(id) ?? []).flatMap((collection) => [
      { collection, depth },
      ...listDescendants(collection.id, depth + 1),
    ]);
  return hasBase ? [{ depth: 0 }, ...listDescendants(null, 1)] : listDescendants(null, 0);
}

/** Returns the IDs of a collection and its ancestors, from the top down. */
export function branchOf(tree: Tree, id: string | null): string[] {
  return id === null ? [] : [...branchOf(tree, tree.get(id)?.parent_id ?? null), id];
}
