import { ColonnadeError, LIMITS, missingRecordErrorOptions } from '@colonnade/contracts/basics';
import type { CollectionRecord } from '../records/records.ts';

/** Facts about a collection's new position in the tree. Only needed when it has a parent. */
export type TreePosition = {
  parent: { owner: string } | undefined;
  /** Whether the parent is the collection itself or one of its descendants. */
  isBelowItself: boolean;
  /** Level of the parent; 1 for a root collection. */
  parentLevel: number;
  /** The height of the collection's subtree, which is 1 for a leaf or a new collection. */
  height: number;
};

/** @throws ColonnadeError not_found (parent) | conflict (cycle, owner, depth) */
export function checkTreePosition(
  record: Pick<CollectionRecord, 'id' | 'parentId' | 'owner'>,
  position: TreePosition,
): void {
  if (position.parent === undefined && record.parentId !== record.id) {
    throw new ColonnadeError(
      'not_found',
      'no such parent collection',
      missingRecordErrorOptions('collection', 'parentId'),
    );
  }
  if (position.isBelowItself) {
    throw new ColonnadeError('conflict', 'a collection cannot be moved below itself', { field: 'parentId' });
  }
  if (position.parent?.owner !== record.owner) {
    throw new ColonnadeError('conflict', 'a collection must have the same owner as its parent', {
      field: 'owner',
    });
  }
  if (position.parentLevel + position.height <= LIMITS.collectionDepth) return;
  throw new ColonnadeError('conflict', `the tree would be deeper than ${LIMITS.collectionDepth} levels`, {
    field: 'parentId',
  });
}

/**
 * The owner is part of a collection's pillarenv, and therefore of its secrets' AAD, so it cannot change while there are
 * pillars.
 * @throws ColonnadeError conflict
 */
export function checkOwnerCanChange(treeHasPillars: boolean): void {
  if (!treeHasPillars) return;
  throw new ColonnadeError('conflict', 'the owner cannot change while the tree has pillars', {
    field: 'owner',
  });
}
