import { type CollectionRecord, createSubtreeExpander } from '@colonnade/estate-store';
import { type CollectionTree, createCollectionTree } from '@colonnade/merge';

export type CollectionIndex = {
  collections: ReadonlyMap<string, CollectionRecord>;
  tree: CollectionTree;
  /** Returns these collections and all their descendants. */
  withDescendants(roots: Iterable<string>): Set<string>;
};

/**
 * Makes a function remember its result for each list of collections. The store returns the same list until a collection
 * changes, so the work is not repeated for every request.
 */
export function memoizeByCollections<T>(
  derive: (collections: readonly CollectionRecord[]) => T,
): (collections: readonly CollectionRecord[]) => T {
  const cache = new WeakMap<readonly CollectionRecord[], T>();
  return (collections) => {
    if (!cache.has(collections)) cache.set(collections, derive(collections));
    return cache.get(collections) as T;
  };
}

export const indexCollections = memoizeByCollections(
  (list): CollectionIndex => ({
    collections: new Map(list.map((collection) => [collection.id, collection])),
    tree: createCollectionTree(list),
    withDescendants: createSubtreeExpander(list),
  }),
);
