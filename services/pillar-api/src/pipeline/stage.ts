import { randomUUID } from 'node:crypto';
import { LIMITS } from '@colonnade/contracts';
import type { EstateStore, ImportChange, Mutation } from '@colonnade/estate-store';
import type { BulkStage } from '../estate/pipeline-types.ts';

export function openStage(store: Pick<EstateStore, 'stageImport' | 'dropImport'>): BulkStage {
  const id = randomUUID();
  let count = 0;
  return {
    id,
    async add(mutations) {
      const changes = mutations.filter((mutation) => !deletesCollection(mutation)) as ImportChange[];
      for (let offset = 0; offset < changes.length; offset += LIMITS.importStageRows)
        await store.stageImport(id, changes.slice(offset, offset + LIMITS.importStageRows));
      count += changes.length;
    },
    count: () => count,
    drop: () => store.dropImport(id).catch(() => undefined),
  };
}

/**
 * The commit applies these mutations last, because a collection's rule-based members must leave before it is deleted.
 */
export function deletesCollection({ kind }: Mutation): boolean {
  return kind === 'collection.delete';
}
