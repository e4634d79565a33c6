import type { Clock, CollectionRecord } from '@colonnade/estate-store';
import { indexCollections } from '../../estate/collection-index.ts';
import type { Estate } from '../../estate/estate.ts';
import { readChanges } from '../../estate/read-snapshot.ts';
import { keyOf } from '../reach.ts';
import { type ById, findWritten, readConcerned } from './candidates.ts';
import { rulingOf } from './ruling.ts';
import { isChange, matchRules, settleAll } from './settle.ts';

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
  let seen: { clock: Clock; collections: Collections } | undefined;
  let secondPass: { since: Clock; dueAtMs: number } | undefined;
  let isAsked = true;

  async function repair(checksAll: boolean): Promise<void> {
    const { clock, changed } = await readChanges(store, seen?.clock);
    const isKnown = changed !== 'all' && !changed.includes('collections');
    const collections = (isKnown ? seen?.collections : undefined) ?? (await store.listCollections());
    const reruled = findReruled(seen?.collections ?? collections, collections);
    const isDue = secondPass !== undefined && secondPass.dueAtMs <= performance.now();
    if (checksAll || reruled.size > 0 || isDue) {
      const written = checksAll ? undefined : await findWritten(store, secondPass?.since ?? seen?.clock);
      const keys = written && [
        ...new Set([...written, ...(await findUnsettled(store, collections, reruled))]),
      ];
      onRepaired(await settleAll(estate, 'pillar-api', keys));
      if (reruled.size > 0) secondPass = { since: clock, dueAtMs: performance.now() + SECOND_PASS_MS };
      else if (isDue) secondPass = undefined;
    }
    seen = { clock, collections };
  }

  return {
    ask(): void {
      isAsked = true;
    },
    async run(): Promise<void> {
      const checksAll = isAsked;
      isAsked = false;
      await repair(checksAll).catch((thrown: unknown) => {
        isAsked ||= checksAll;
        throw thrown;
      });
    },
  };
}

/** Compares ticks, because a rule may have been changed and changed back. */
function findReruled(before: Collections, after: Collections): ById {
  if (before === after) return new Map();
  const [earlier, later] = [indexCollections(before).collections, indexCollections(after).collections];
  const ruled = [...before, ...after].filter(({ rule }) => rule !== undefined);
  const changed = ruled.filter(({ id }) => earlier.get(id)?.tick !== later.get(id)?.tick);
  return new Map(changed.map(({ id }) => [id, later.get(id)]));
}

async function findUnsettled(store: Estate['store'], all: Collections, reruled: ById): Promise<string[]> {
  const keys: string[] = [];
  for await (const one of readConcerned(store, reruled))
    if (isChange(matchRules(one, rulingOf(all)))) keys.push(keyOf(one.minion));
  return keys;
}
