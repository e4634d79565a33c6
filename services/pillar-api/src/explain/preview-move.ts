import { ColonnadeError, missingRecordErrorOptions, type PastMemberships } from '@colonnade/contracts';
import type { EstateStore, Mutation } from '@colonnade/estate-store';
import { createFieldError } from '../estate/field-error.ts';

type Move = { collection_id: string; parent_id: string | null };

/**
 * Computes a minion's memberships and tree as they would be if a collection had a different parent.
 * @throws ColonnadeError `unknown_minion` | `unprocessable`
 */
export async function computeMembershipsAfterMove(
  store: Pick<EstateStore, 'getMinion' | 'getBranch' | 'getCollection'>,
  { master, minion_id: minionId }: { master: string; minion_id: string },
  { collection_id: movedId, parent_id: parentId }: Move,
): Promise<PastMemberships> {
  const minion = await store.getMinion(master, minionId);
  if (minion === undefined)
    throw new ColonnadeError('unknown_minion', 'the minion is not registered with this master');
  if ((await store.getCollection(movedId)) === undefined)
    throw createFieldError(
      'moved.collection_id',
      'no such collection',
      missingRecordErrorOptions('collection'),
    );
  const ancestors = parentId === null ? [] : await store.getBranch(parentId);
  if (parentId !== null && ancestors.length === 0)
    throw createFieldError('moved.parent_id', 'no such collection', missingRecordErrorOptions('collection'));
  if (ancestors.some(({ id }) => id === movedId))
    throw createFieldError('moved.parent_id', 'a collection cannot be moved below itself');
  const records = new Map(ancestors.map((collection) => [collection.id, collection]));
  for (const id of minion.collections)
    for (const collection of await store.getBranch(id)) records.set(collection.id, collection);
  const tree = [...records.values()].map((collection) => {
    const parent = collection.id === movedId ? parentId : collection.parentId;
    return { id: collection.id, owner: collection.owner, ...(parent && { parent_id: parent }) };
  });
  return {
    collections: [...minion.collections],
    ...(minion.byRule && { by_rule: [...minion.byRule] }),
    tree,
  };
}

export async function buildCollectionMoveMutations(
  store: Pick<EstateStore, 'getCollection'>,
  move: Move,
): Promise<Mutation[]> {
  const stored = await store.getCollection(move.collection_id);
  if (stored === undefined) return [];
  const { tick: expect, ...before } = stored;
  return [{ kind: 'collection.put', expect, record: { ...before, parentId: move.parent_id ?? undefined } }];
}
