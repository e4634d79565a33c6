import type { Clock } from '@colonnade/estate-store';
import type { Estate } from '../../estate/estate.ts';
import { readChanges } from '../../estate/read-snapshot.ts';
import { rulingOf } from './ruling.ts';
import { settleAll } from './settle.ts';

/** Long enough for writes that began under the previous rules to finish. */
const SECOND_PASS_MS = 60_000;

export type MembershipRepair = ReturnType<typeof createMembershipRepair>;

/**
 * Completes rule-based memberships that a write left unfinished, whether in this process or in one that crashed. It
 * checks all minions at startup and whenever the rules change.
 */
export function createMembershipRepair(estate: Estate, onRepaired: (changed: number) => void) {
  let seen: { clock: Clock; mark: string } | undefined;
  let dueAtMs = Infinity;
  return {
    ask(): void {
      dueAtMs = 0;
    },
    async run(): Promise<void> {
      const { store } = estate;
      const { clock, changed } = await readChanges(store, seen?.clock);
      const isKnown = seen !== undefined && changed !== 'all' && !changed.includes('collections');
      const mark = (isKnown ? seen?.mark : undefined) ?? rulingOf(await store.listCollections()).mark;
      if (mark !== seen?.mark || dueAtMs <= Date.now()) {
        dueAtMs = Infinity;
        const repaired = await settleAll(estate, 'pillar-api').catch((thrown) => {
          dueAtMs = 0;
          throw thrown;
        });
        onRepaired(repaired);
        if (seen !== undefined && mark !== seen.mark)
          dueAtMs = Math.min(dueAtMs, Date.now() + SECOND_PASS_MS);
      }
      seen = { clock, mark };
    },
  };
}
