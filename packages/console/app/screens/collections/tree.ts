import type { Collection } from '../../api/fleet.ts';

/** The row for `base`, at the top of the tree, has no collection. */
export type Branch = { collection?: Collection; depth: number };
export type Tree = ReadonlyMap<string, Collection>;

/**
 * Lists parents before their children. A collection whose parent the user may not see appears at the top level.
 * @param own collections to list, along with their ancestors, before their siblings
 */
export function flatten(tree: Tree, own: readonly string[], hasBase: boolean): Branch[] {
  const first = new Set(own.flatMap((id) => branchOf(tree, id)));
  const sorted = [...tree.values()].sort((a, b) => Number(first.has(b.id)) - Number(first.has(a.id)));
  const children = Map.groupBy(sorted, ({ parent_id }) => (tree.has(parent_id ?? '') ? parent_id : null));
  const below = (id: string | null, depth: number): Branch[] =>
    (children.get(id) ?? []).flatMap((collection) => [
      { collection, depth },
      ...below(collection.id, depth + 1),
    ]);
  return hasBase ? [{ depth: 0 }, ...below(null, 1)] : below(null, 0);
}

/** Returns the IDs of a collection and its ancestors, from the top down. */
export function branchOf(tree: Tree, id: string | null): string[] {
  return id === null ? [] : [...branchOf(tree, tree.get(id)?.parent_id ?? null), id];
}
