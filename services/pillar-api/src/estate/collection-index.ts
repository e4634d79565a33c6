import { type CollectionRecord, createSubtreeExpander } from '@colonnade/estate-store';
import { type CollectionTree, createCollectionTree, memoize } from '@colonnade/merge';

export type CollectionIndex = {
  collections: ReadonlyMap<string, CollectionRecord>;
  tree: CollectionTree;
  /** Returns these collections and all their descendants. */
  withDescendants(roots: Iterable<string>): Set<string>;
};

/** The store returns the same list until a collection changes, so the work is not repeated for every request. */
export const indexCollections = memoize(
  (list: readonly CollectionRecord[]): CollectionIndex => ({
    collections: new Map(list.map((collection) => [collection.id, collection])),
    tree: createCollectionTree(list),
    withDescendants: createSubtreeExpander(list),
  }),
);
