import { type CollectionRecord, createSubtrees } from '@colonnade/estate-store';
import { type CollectionTree, createCollectionTree } from '@colonnade/merge';

export type CollectionIndex = {
  collections: ReadonlyMap<string, CollectionRecord>;
  tree: CollectionTree;
  /** Returns these collections and all their descendants. */
  withAllBelow(tops: Iterable<string>): Set<string>;
};

/**
 * Makes a function remember its result for each list of collections. The store returns the same list until a collection
 * changes, so the work is not repeated for every request.
 */
export function oncePerList<T>(
  derive: (collections: readonly CollectionRecord[]) => T,
): (collections: readonly CollectionRecord[]) => T {
  const known = new WeakMap<readonly CollectionRecord[], T>();
  return (collections) => {
    if (!known.has(collections)) known.set(collections, derive(collections));
    return known.get(collections) as T;
  };
}

export const indexCollections = oncePerList(
  (list): CollectionIndex => ({
    collections: new Map(list.map((one) => [one.id, one])),
    tree: createCollectionTree(list),
    withAllBelow: createSubtrees(list),
  }),
);
