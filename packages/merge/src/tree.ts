import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import type { CollectionRecord } from '@colonnade/contracts/records';

/** The estate's collections, indexed for walking from child to parent. */
export type CollectionTree = {
  records: readonly CollectionRecord[];
  get(id: string): CollectionRecord | undefined;
  /**
   * Returns the IDs from the root down to the collection itself, or an empty list for an unknown collection.
   * @throws ColonnadeError `internal` for a missing parent, a cycle, or a tree that exceeds the depth limit
   */
  branch(id: string): readonly string[];
};

export function createCollectionTree(records: readonly CollectionRecord[]): CollectionTree {
  const byId = new Map(records.map((record) => [record.id, record]));
  const branches = new Map<string, readonly string[]>();
  return {
    records,
    get: (id) => byId.get(id),
    branch(id) {
      const cached = branches.get(id);
      if (cached !== undefined) return cached;
      const branch: string[] = [];
      for (let current = byId.get(id); current !== undefined; current = getParent(current, byId)) {
        if (branch.push(current.id) > LIMITS.collectionDepth) {
          throw new ColonnadeError('internal', 'the collection tree is deeper than its limit');
        }
      }
      // Callers choose the IDs, so keeping the unknown ones would let the map grow without bounds.
      if (branch.length > 0) branches.set(id, branch);
      return branch.reverse();
    },
  };
}

/** Returns these collections and their ancestors, sorted, so that the order of memberships doesn't change the list. */
export function withAncestors(collections: readonly string[], tree: CollectionTree): string[] {
  return [...new Set(collections.flatMap(tree.branch))].sort();
}

/** A missing parent is an error, because the merge would silently lack the pillars of a whole branch. */
function getParent(
  record: CollectionRecord,
  byId: ReadonlyMap<string, CollectionRecord>,
): CollectionRecord | undefined {
  if (record.parentId === undefined) return undefined;
  const parent = byId.get(record.parentId);
  if (parent === undefined)
    throw new ColonnadeError('internal', 'a collection has a parent that does not exist');
  return parent;
}
