import { ColonnadeError, formatQuantity, formatShortList, LIMITS } from '@colonnade/contracts';
import { MEMBERSHIP_LIMIT_ADVICE } from '@colonnade/merge';
import { formatMinionKey } from '../../minions/reach.ts';
import type { ChangeCheck } from './check.ts';

const MAX_LISTED_MINIONS = 5;

/**
 * A minion that is already over the limit counts only if it gets worse, so that it can be fixed in steps. Whatever gets
 * past this check fails the minion's pillar.
 */
export const membershipLimitCheck: ChangeCheck = {
  name: 'membershipLimit',
  finds: 'a minion in too many collections',
  reads: 'minions',
  async run(_, { crowded = [], bulk, proposal, viewer }) {
    const worsened = crowded.filter(({ excess }) => excess.after > (excess.before ?? 0));
    if (worsened.length === 0) return [];
    const keys = worsened.map(({ minion }) => formatMinionKey(minion));
    // A team may not see other teams' minions.
    const minions = viewer
      ? formatQuantity(keys.length, 'minion')
      : formatShortList(keys, MAX_LISTED_MINIONS);
    const detail = `pillars would fail: ${minions} would be in more than ${LIMITS.collectionsPerMinion} collections, counting those that rules add. ${MEMBERSHIP_LIMIT_ADVICE}`;
    const mayBeRestore =
      bulk !== undefined &&
      (bulk.isExport ||
        proposal !== undefined ||
        worsened.every(({ excess }) => excess.before === undefined));
    if (mayBeRestore) return [{ detail }];
    return [
      { detail, error: new ColonnadeError('unprocessable', detail, { reason: 'too_many_collections' }) },
    ];
  },
};
