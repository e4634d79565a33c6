import { LIMITS } from '@colonnade/contracts';
import type { CollectionRecord } from '@colonnade/estate-store';
import type { CallerAccess } from './caller-access.ts';

/**
 * Returns the caller with a tree that also has the collections that a change creates, so that the same change can give
 * them pillars, children and members. A stored collection always keeps its stored place.
 * @param created is read at each check, so a planner can add to it
 */
export function withNewCollections<P extends { access: CallerAccess }>(
  caller: P,
  created: ReadonlyMap<string, CollectionRecord>,
): P {
  const stored = caller.access.tree;
  const tree: CallerAccess['tree'] = {
    ...stored,
    async getBranch(id) {
      const added: CollectionRecord[] = [];
      for (
        let currentId: string | undefined = id;
        currentId !== undefined && added.length <= LIMITS.collectionDepth;
      ) {
        const branch = await stored.getBranch(currentId);
        const collection: CollectionRecord | undefined = created.get(currentId);
        if (branch.length > 0 || collection === undefined) return [...branch, ...added];
        added.unshift(collection);
        currentId = collection.parentId;
      }
      return added;
    },
    async listCollections() {
      const collections = await stored.listCollections();
      if (created.size === 0) return collections;
      const ids = new Set(collections.map(({ id }) => id));
      return [...collections, ...[...created.values()].filter(({ id }) => !ids.has(id))];
    },
  };
  return { ...caller, access: { ...caller.access, tree } };
}
