import { COLLECTIONS_PILLAR_PATH } from '@colonnade/contracts';
import { type CollectionTree, withAncestors } from '@colonnade/merge';
import { type BeforeAfter, mapBeforeAfter } from './before-after.ts';
import type { PillarComparison } from './compare.ts';

/**
 * Returns a function that compares the collections by which Salt can target a minion. Each collection that it joins or
 * leaves is one row, so that the number of rows doesn't depend on the other memberships.
 */
export function createMembershipComparer(trees: BeforeAfter<CollectionTree>) {
  const cache = new Map<string, readonly PillarComparison[]>();
  const compare = (collections: BeforeAfter<readonly string[]>): PillarComparison[] => {
    const [before, after] = mapBeforeAfter(
      trees,
      (tree, side) => new Set(withAncestors(collections[side], tree)),
    );
    const buildRows = (side: 'before' | 'after', ids: Set<string>) =>
      Array.from(ids, (id) => ({
        key: `${side} ${id}`,
        bytes: COLLECTIONS_PILLAR_PATH.length + id.length,
        shown: { path: COLLECTIONS_PILLAR_PATH, [side]: id },
      }));
    const rows = [
      ...buildRows('before', before.difference(after)),
      ...buildRows('after', after.difference(before)),
    ];
    const outcome = { name: COLLECTIONS_PILLAR_PATH, env: undefined, rows, broken: [], schemaChecks: [] };
    return rows.length === 0 ? [] : [{ ...outcome, fails: false, more: false }];
  };
  return (collections: BeforeAfter<readonly string[]>): readonly PillarComparison[] => {
    const key = collections.join(';');
    if (!cache.has(key)) cache.set(key, compare(collections));
    return cache.get(key) ?? [];
  };
}
