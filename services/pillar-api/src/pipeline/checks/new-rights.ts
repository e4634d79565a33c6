import { type MinionRecord, type Mutation, namedCollections } from '@colonnade/estate-store';
import type { Principal } from '../../auth/authenticate.ts';
import { requireNamePermission, requireOn, requirePermission } from '../../auth/rights.ts';
import { type MinionChange, ofKind } from '../../estate/pipeline-types.ts';
import { DOORS } from '../doors.ts';
import type { Check } from './check.ts';
import { requirePlaces } from './places.ts';

export const rights: Check = {
  name: 'rights',
  finds: 'a missing permission',
  reads: 'records',
  async run(parts, { door, principal, mutations, records }) {
    if (principal === undefined) return [];
    await requireMemberships(principal, mutations, ofKind(records, 'minion'));
    for (const pillar of ofKind(records, 'pillar')) {
      if (DOORS[door].saltNames === 'all')
        for (const side of [pillar.before, pillar.after])
          if (side) requireNamePermission(principal, side.name);
      await requirePlaces(parts, principal, pillar);
    }
    return [];
  },
};

/**
 * Checks the permissions for membership changes. Members receive a collection's pillars, including its secrets, so
 * explicitly joining or leaving one needs permission on that collection. A moved or renamed minion counts as new, and
 * joins all of its collections again. A rule can select any minion, so it needs permission for the whole estate.
 * @throws ColonnadeError `forbidden`
 */
export async function requireMemberships(
  principal: Principal,
  mutations: readonly Mutation[],
  minions: readonly Pick<MinionChange, 'before' | 'after'>[],
): Promise<void> {
  if (mutations.some(({ kind }) => kind === 'collection.rule'))
    requirePermission(principal.access.whole, 'minion:write');
  const named = (minion: MinionRecord | undefined) => new Set(minion && namedCollections(minion));
  for (const { before, after } of minions.filter((one) => one.after !== undefined))
    for (const tgtId of named(after).symmetricDifference(named(before)))
      await requireOn(
        principal,
        'minion:write',
        { tgtType: 'collection', tgtId },
        `the minion would join or leave the collection ${tgtId}`,
      );
}
