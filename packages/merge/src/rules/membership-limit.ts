// A minion's record has room for a limited number of memberships. Without the others its pillar would be wrong, so it
// gets none.
import { ColonnadeError, formatShortList, type InventoryFacts, LIMITS } from '@colonnade/contracts';
import type { MinionRecord } from '@colonnade/contracts/records';
import type { CollectionTree } from '../tree.ts';
import { getTreeRules } from './tree-rules.ts';

const MAX_LISTED_COLLECTIONS = 3;

export const MEMBERSHIP_LIMIT_ADVICE =
  'Narrow a rule, remove an explicit membership, or nest collections, since ancestors do not count';

/** Counts the memberships that a minion has no room for. */
export function countExcessMemberships(
  explicitIds: readonly string[],
  matchedIds: readonly string[],
): number {
  return Math.max(0, new Set([...explicitIds, ...matchedIds]).size - LIMITS.collectionsPerMinion);
}

export function isAtMembershipLimit({ collections }: Pick<MinionRecord, 'collections'>): boolean {
  return collections.length >= LIMITS.collectionsPerMinion;
}

/**
 * @param readFacts is called only for a minion that is at the limit
 * @throws ColonnadeError `value_invalid`
 */
export function assertMembershipsFit(
  minion: Pick<MinionRecord, 'master' | 'id' | 'collections'>,
  tree: CollectionTree,
  readFacts: () => InventoryFacts | undefined,
): void {
  if (!isAtMembershipLimit(minion)) return;
  const { master, id, collections } = minion;
  const { testsFacts, findMatches } = getTreeRules(tree);
  const matchedIds = findMatches({ master, id, facts: testsFacts ? readFacts() : undefined });
  const droppedIds = matchedIds.filter((collection) => !collections.includes(collection));
  if (droppedIds.length === 0) return;
  const dropped = formatShortList(droppedIds, MAX_LISTED_COLLECTIONS);
  throw new ColonnadeError(
    'value_invalid',
    `rules put this minion in more than ${LIMITS.collectionsPerMinion} collections, so it has no room for ${dropped}. ${MEMBERSHIP_LIMIT_ADVICE}`,
    { reason: 'too_many_collections' },
  );
}
