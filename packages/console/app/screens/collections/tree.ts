import type { Collection } from '../../api/fleet.ts';

/** The row for `base`, at the top of the tree, has no collection. */
export type CollectionRow = { collection?: Collection; depth: number };
export type CollectionsById = ReadonlyMap<string, Collection>;

/**
 * Lists parents before their children. A collection whose parent the user may not see appears at the top level.
 * @param roleCollections collections to list, along with their ancestors, before their siblings
 */
export function flattenTree(
  tree: CollectionsById,
  roleCollections: readonly string[],
  hasBase: boolean,
): CollectionRow[] {
  const priorityIds = new Set(roleCollections.flatMap((id) => getPathFromRoot(tree, id)));
  const sorted = [...tree.values()].sort(
    (a, b) => Number(priorityIds.has(b.id)) - Number(priorityIds.has(a.id)),
  );
  const children = Map.groupBy(sorted, ({ parent_id }) => (tree.has(parent_id ?? '') ? parent_id : null));
  const listDescendants = (id: string | null, depth: number): CollectionRow[] =>
    (children.get(id) ?? []).flatMap((collection) => [
      { collection, depth },
      ...listDescendants(collection.id, depth + 1),
    ]);
  return hasBase ? [{ depth: 0 }, ...listDescendants(null, 1)] : listDescendants(null, 0);
}

/** Returns the IDs of a collection and its ancestors, from the top down. */
export function getPathFromRoot(tree: CollectionsById, id: string | null): string[] {
  return id === null ? [] : [...getPathFromRoot(tree, tree.get(id)?.parent_id ?? null), id];
}

/** Keeps the rows whose ID or name contains the text, ignoring case, along with their ancestors. */
export function filterTree(tree: CollectionsById, rows: CollectionRow[], text: string): CollectionRow[] {
  const search = text.trim().toLowerCase();
  if (search === '') return rows;
  const matches = rows.filter(({ collection }) =>
    (collection ? [collection.id, collection.name] : ['base']).some((name) =>
      name.toLowerCase().includes(search),
    ),
  );
  if (matches.length === 0) return [];
  const ids = new Set(matches.flatMap(({ collection }) => getPathFromRoot(tree, collection?.id ?? null)));
  return rows.filter(({ collection }) => collection === undefined || ids.has(collection.id));
}
