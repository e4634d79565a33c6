// Decides whether a change starts over after another write lands between its checks and its commit.

import { ColonnadeError, detailsOf } from '@colonnade/contracts';
import type { Estate, Written } from '../estate/estate.ts';
import { type Change, NoEmergency, type Outcome } from '../estate/pipeline-types.ts';
import { isOutdated, writeRuled } from '../minions/membership/settle.ts';
import type { KnownClock } from './clock.ts';
import { rulesOf } from './doors.ts';
import { deletesCollection } from './stage.ts';
import type { Turns } from './turns.ts';

type Parts = { clock: KnownClock; turns: Turns; maxMutations: number };

const TRIES = 20;
const TRY_MS = 60_000;
/** Starting with this attempt, commit first and update the rule-based memberships afterward. */
const DEFERRING_TRY = 5;

export function startAttempts(
  { clock, turns, maxMutations }: Parts,
  wanted: Parameters<Estate['submit']>[0],
) {
  const endMs = performance.now() + TRY_MS;
  const isRebuilt = typeof wanted === 'function';
  let turn: Disposable | undefined;
  let tried = 0;
  let isOrdinary = false;

  /** Whether rule-based memberships wait until after the commit, because they keep changing or don't fit in it. */
  function defersMembers({ bulk }: Change, { mutations, ruled }: Outcome): boolean {
    if (ruled.mutations.length === 0 || mutations.some(deletesCollection)) return false;
    const count = (bulk?.stage?.count() ?? mutations.length) + ruled.mutations.length;
    return tried >= DEFERRING_TRY || count > maxMutations;
  }

  return {
    /** `isRepeat` means that an earlier attempt had the same mutations. */
    async next(): Promise<{ change: Change; isRepeat: boolean }> {
      tried += 1;
      const asked = isRebuilt ? await wanted() : wanted;
      const isRepeat = !isRebuilt && tried > 1;
      if (!isOrdinary) return { change: asked, isRepeat };
      const previewed = isRepeat ? asked.previewed : undefined;
      return { change: { ...asked, actor: { ...asked.actor, way: 'write' }, previewed }, isRepeat };
    },

    /** @returns undefined if the change should start over */
    async commit(
      change: Change,
      outcome: Outcome,
      write: (change: Change, outcome: Outcome) => Promise<Written>,
    ): Promise<Written | undefined> {
      const { basis } = outcome;
      if (basis !== undefined && turn === undefined) await turns.giveWay(basis);
      const committed = defersMembers(change, outcome) ? { ...outcome, ruled: writeRuled([]) } : outcome;
      try {
        const written = await write(change, committed);
        clock.note(written.clock);
        turn?.[Symbol.dispose]();
        return written;
      } catch (thrown) {
        if (thrown instanceof NoEmergency) {
          isOrdinary = true;
          return undefined;
        }
        const mayPass = isRebuilt ? isOvertaken(thrown) : mayPassUnchanged(change, committed, thrown);
        if (!mayPass || tried >= TRIES || performance.now() > endMs) throw thrown;
        if (basis === undefined || !isRaced(thrown)) return undefined;
        turn ??= await turns.take(basis);
        await clock.read();
        return undefined;
      }
    },

    [Symbol.dispose]: () => turn?.[Symbol.dispose](),
  };
}

function isRaced(thrown: unknown): boolean {
  return detailsOf(thrown, 'raced') !== undefined;
}

/** Whether another write has changed or created a record since the change was built. */
function isOvertaken(thrown: unknown): boolean {
  if (!(thrown instanceof ColonnadeError)) return false;
  return thrown.code === 'precondition_failed' || thrown.code === 'already_exists' || isRaced(thrown);
}

/** Whether the same mutations might succeed after the pipeline completes and checks them again. */
function mayPassUnchanged(change: Change, { ruled }: Outcome, thrown: unknown): boolean {
  // A proposal must be planned again, because its approvals are tied to its effects.
  if (change.proposal !== undefined) return false;
  return (
    isRaced(thrown) || (!rulesOf(change).keepsMembers && ruled.mutations.length > 0 && isOutdated(thrown))
  );
}
