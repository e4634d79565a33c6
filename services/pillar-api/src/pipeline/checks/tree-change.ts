import type { EstateStore } from '@colonnade/estate-store';
import { filterChangesByKind, type RecordChange } from '../../estate/pipeline-types.ts';

export function listMovedCollectionIds(records: readonly RecordChange[]): string[] {
  return filterChangesByKind(records, 'collection').flatMap(({ id, before, after }) =>
    before && after && before.parentId !== after.parentId ? id : [],
  );
}

/** Returns each collection's parent before and after a change. A deleted collection keeps its last one. */
export async function readParentChange(
  store: Pick<EstateStore, 'listCollections'>,
  records: readonly RecordChange[],
) {
  const before = new Map((await store.listCollections()).map(({ id, parentId }) => [id, parentId]));
  const after = new Map(before);
  for (const { id, after: collection } of filterChangesByKind(records, 'collection'))
    if (collection !== undefined) after.set(id, collection.parentId);
  return { before, after };
}
