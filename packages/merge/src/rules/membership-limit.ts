// A minion's record has room for a limited number of memberships. Without the others its pillar would be wrong, so it
// gets none.
import { ColonnadeError, formatShortList, type InventoryFacts, LIMITS } from '@colonnade/contracts';
import type { MinionRecord } from '@colonnade/contracts/records';
import type { CollectionTree } from '../tree.ts';
import { limitRuleMemberships } from './evaluate.ts';
import { getRuleSet } from './rule-set.ts';

const MAX_LISTED_COLLECTIONS = 3;

export const MEMBERSHIP_LIMIT_ADVICE =
  'Narrow a rule, remove an explicit membership, or nest collections, since ancestors do not count';

/** Counts the memberships that a minion needs but has no room for. */
export function countExcessMemberships(
  master: string,
  explicitIds: readonly string[],
  matchedIds: readonly string[],
): number {
  const keptIds = [...explicitIds, ...limitRuleMemberships(explicitIds, matchedIds)];
  return listDroppedIds(master, keptIds, matchedIds).length;
}

/**
 * `colonnade.export` gives the prefix `MASTER.stop.` to the collections that a full minion may lose. They hold either
 * a hidden stop, which changes no value, or what lifts a stop, without which the pillar fails anyway.
 */
function listDroppedIds(master: string, keptIds: readonly string[], matchedIds: readonly string[]): string[] {
  return matchedIds.filter((id) => !keptIds.includes(id) && !id.startsWith(`${master}.stop.`));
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
  const { testsFacts, findMatches } = getRuleSet(tree.records);
  const matchedIds = findMatches({ master, id, facts: testsFacts ? readFacts() : undefined });
  const droppedIds = listDroppedIds(master, collections, matchedIds);
  if (droppedIds.length === 0) return;
  const dropped = formatShortList(droppedIds, MAX_LISTED_COLLECTIONS);
  throw new ColonnadeError(
    'value_invalid',
    `rules put this minion in more than ${LIMITS.collectionsPerMinion} collections, so it has no room for ${dropped}. ${MEMBERSHIP_LIMIT_ADVICE}`,
    { reason: 'too_many_collections' },
  );
}
