import { LIMITS } from '@colonnade/contracts';
import { type CollectionRecord, checkNoDependents, checkTreePosition } from '@colonnade/estate-store';
import type { CollectionIndex } from '../estate/collection-index.ts';
import { toHttpError } from '../estate/field-error.ts';

/**
 * Nothing can be compared in a tree with a cycle, a missing parent or too many levels, so this doesn't wait for the store
 * to refuse it.
 * @param changedIds the collections that were written or deleted
 * @throws ColonnadeError the refusal that the store would give
 */
export function checkSimulatedTree(
  { collections, withDescendants }: CollectionIndex,
  changedIds: readonly string[],
): void {
  for (const id of withDescendants(changedIds)) {
    const collection = collections.get(id);
    if (collection === undefined)
      checkNoDependents('collection', { children: withDescendants([id]).size > 1 });
    else if (collection.parentId !== undefined) checkPosition(collections, collection);
  }
}

function checkPosition(collections: CollectionIndex['collections'], collection: CollectionRecord): void {
  const ancestors: string[] = [];
  for (let id = collection.parentId; id !== undefined && ancestors.length <= LIMITS.collectionDepth;) {
    ancestors.push(id);
    id = collections.get(id)?.parentId;
  }
  try {
    checkTreePosition(collection, {
      // Another owner doesn't get in the way of a comparison, so leave that to the store.
      parent: collections.has(collection.parentId ?? '') ? { owner: collection.owner } : undefined,
      isBelowItself: ancestors.includes(collection.id),
      parentLevel: ancestors.length,
      height: 1,
    });
  } catch (error) {
    throw toHttpError(error);
  }
}
