import type { Clock, CollectionRecord } from '@colonnade/estate-store';
import { getRuleSet } from '@colonnade/merge';
import { indexCollections } from '../../estate/collection-index.ts';
import type { Estate } from '../../estate/estate.ts';
import { readClockAndChangedKeys } from '../../estate/read-snapshot.ts';
import { formatMinionKey } from '../reach.ts';
import { type CollectionRecordsById, findChangedMinions, readAffectedMinions } from './candidates.ts';
import { changesMemberships, matchRules, reconcileMemberships } from './reconcile.ts';

/** Long enough for writes that began under the previous rules to finish. */
const SECOND_PASS_MS = 60_000;

export type MembershipRepair = ReturnType<typeof createMembershipRepair>;
type Collections = readonly CollectionRecord[];

/**
 * Completes rule-based memberships that a write left unfinished, whether in this process or in one that crashed. It
 * checks all minions at startup and when asked. After a rule has changed, it checks the minions that this rule concerns
 * or that were written along with it, and later those that have been written since.
 */
export function createMembershipRepair(estate: Estate, onRepaired: (changed: number) => void) {
  const { store } = estate;
  let lastSnapshot: { clock: Clock; collections: Collections } | undefined;
  let secondPass: { since: Clock; dueAtMs: number } | undefined;
  let isFullCheckRequested = true;

  async function repair(checksAll: boolean): Promise<void> {
    const { clock, changed } = await readClockAndChangedKeys(store, lastSnapshot?.clock);
    const isCacheValid = changed !== 'all' && !changed.includes('collections');
    const collections =
      (isCacheValid ? lastSnapshot?.collections : undefined) ?? (await store.listCollections());
    const changedRules = findChangedRules(lastSnapshot?.collections ?? collections, collections);
    const isDue = secondPass !== undefined && secondPass.dueAtMs <= performance.now();
    if (checksAll || changedRules.size > 0 || isDue) {
      const changedKeys = checksAll
        ? undefined
        : await findChangedMinions(store, secondPass?.since ?? lastSnapshot?.clock);
      const keys = changedKeys && [
        ...new Set([...changedKeys, ...(await findOutdatedMinions(store, collections, changedRules))]),
      ];
      onRepaired(await reconcileMemberships(estate, 'pillar-api', keys));
      if (changedRules.size > 0) secondPass = { since: clock, dueAtMs: performance.now() + SECOND_PASS_MS };
      else if (isDue) secondPass = undefined;
    }
    lastSnapshot = { clock, collections };
  }

  return {
    requestFullCheck(): void {
      isFullCheckRequested = true;
    },
    async run(): Promise<void> {
      const checksAll = isFullCheckRequested;
      isFullCheckRequested = false;
      await repair(checksAll).catch((error: unknown) => {
        isFullCheckRequested ||= checksAll;
        throw error;
      });
    },
  };
}

/** Compares ticks, because a rule may have been changed and changed back. */
function findChangedRules(before: Collections, after: Collections): CollectionRecordsById {
  if (before === after) return new Map();
  const earlier = indexCollections(before).collections;
  const later = indexCollections(after).collections;
  const withRules = [...before, ...after].filter(({ rule }) => rule !== undefined);
  const changed = withRules.filter(({ id }) => earlier.get(id)?.tick !== later.get(id)?.tick);
  return new Map(changed.map(({ id }) => [id, later.get(id)]));
}

async function findOutdatedMinions(
  store: Estate['store'],
  collections: Collections,
  changedRules: CollectionRecordsById,
): Promise<string[]> {
  const keys: string[] = [];
  for await (const candidate of readAffectedMinions(store, changedRules))
    if (changesMemberships(matchRules(candidate, getRuleSet(collections))))
      keys.push(formatMinionKey(candidate.minion));
  return keys;
}
