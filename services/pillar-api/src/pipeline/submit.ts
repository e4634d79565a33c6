// The pipeline for every change to the estate. Each step is in a file of its own.
import type { WriteOutcome } from '@colonnade/contracts';
import type { Estate } from '../estate/estate.ts';
import type { Change, Gate, Outcome } from '../estate/pipeline-types.ts';
import { type AnnounceParts, announce } from './announce.ts';
import { startAttempts } from './attempts.ts';
import { requirePassed } from './checks/run.ts';
import { createKnownClock } from './clock.ts';
import { writeBatch } from './commit.ts';
import { checkMinions, checkRecord, checkRecords, evaluate, withRuled } from './evaluate.ts';
import { predictHolds } from './foresee.ts';
import { type PassParts, startPass, tryOut } from './pass.ts';
import { openStage } from './stage.ts';
import { createTurns } from './turns.ts';

type Parts = Omit<PassParts & AnnounceParts, 'clock'> & {
  createGate(estate: Pick<Estate, 'store' | 'write'>): Gate;
  /** Describes a write for a caller who asked. It runs before the commit, because it compares both states. */
  describeWrite(change: Change, outcome: Outcome): Promise<WriteOutcome | undefined>;
  /** The maximum number of mutations in one store transaction. */
  maxMutations: number;
};

export function createEstate(given: Parts): Estate {
  const { store } = given;
  const parts = { ...given, clock: createKnownClock(store), turns: createTurns() };

  const submit: Estate['submit'] = async (wanted) => {
    using attempts = startAttempts(parts, wanted);
    const passAndCommit = startPass(parts, gate);
    let described: WriteOutcome | undefined;
    for (;;) {
      const { change, isRepeat } = await attempts.next();

      // Complete the change, compare its records and the minions, and run the checks in checks/list.ts.
      const outcome = await evaluate(parts, change, isRepeat);
      requirePassed(outcome);
      if (change.actor.onOutcome && !isRepeat) described = await parts.describeWrite(change, outcome);

      // Get past the protections, ask the hooks, and commit. Start over if another write got in first.
      const written = await attempts.commit(change, outcome, passAndCommit);
      if (written === undefined) continue;

      // Tell the caller, the jobs and the audit log.
      if (described !== undefined && !written.replayed) change.actor.onOutcome?.(described);
      await announce(parts, estate, change, outcome);
      return { ...written, warnings: outcome.warnings.map(({ detail }) => detail) };
    }
  };

  async function preview(change: Change): Promise<Outcome> {
    const checked = await checkRecords(parts, change);
    change.onRecords?.(checked);
    // Only the store can tell whether the records that a proposal touches have changed since it was made.
    const tried = change.proposal && (await findHeld(change, checked));
    const outcome = await checkMinions(parts, change, checked);
    if (tried !== undefined) return { ...outcome, held: tried };
    if (!change.showsEffects && !change.showsMatches) return outcome;
    const { held, faults } = await predictHolds(store, withRuled(outcome).records);
    return { ...outcome, held, faults: [...outcome.faults, ...faults] };
  }

  async function findHeld(change: Change, outcome: Outcome): Promise<Outcome['held']> {
    const { protections } = await tryOut(store, change, outcome, {});
    return (await store.listProtections()).filter(({ id }) => protections.includes(id));
  }

  const estate: Estate = {
    store,
    submit,
    preview,
    openStage() {
      const stage = openStage(store);
      return {
        ...stage,
        add: (some, records = []) => parts.checkSyntax(records).then(() => stage.add(some)),
      };
    },
    checkRecord: (asked, record) => checkRecord(parts, asked, record),
    incarnation: async () => (await parts.clock.read()).incarnation,
    async write({ by, mutations, events = [] }) {
      const written = await writeBatch(store, { by, mutations, events });
      parts.onWritten(mutations, false);
      return written;
    },
  };
  const gate = parts.createGate(estate);
  return estate;
}
