// The pipeline for every change to the estate. Each step is in a file of its own.
import type { WriteOutcome } from '@colonnade/contracts';
import type { NotingReferenceCache } from '../effects/reference-cache.ts';
import type { Estate } from '../estate/estate.ts';
import type { ApprovalGate, ChangeEvaluation, ChangeRequest } from '../estate/pipeline-types.ts';
import { type AfterCommitDeps, runAfterCommit } from './after-commit.ts';
import { startCommitAttempts } from './attempts.ts';
import { assertChecksPassed } from './checks/run.ts';
import { createClockCache } from './clock.ts';
import { writeBatch } from './commit.ts';
import {
  checkEffectsOnMinions,
  checkRecord,
  checkRecords,
  evaluateChange,
  withRuleMemberships,
} from './evaluate.ts';
import { createGatedCommit, type GatedCommitDeps, runTrialCommit } from './gated-commit.ts';
import { predictProtectionHolds } from './predict-holds.ts';
import { createRetryLocks } from './retry-locks.ts';
import { openStage } from './stage.ts';

type Deps = Omit<GatedCommitDeps & AfterCommitDeps, 'clock'> & {
  references: NotingReferenceCache;
  createGate(estate: Pick<Estate, 'store' | 'write'>): ApprovalGate;
  /** Describes a write for a caller who asked. It runs before the commit, because it compares both states. */
  describeWrite(change: ChangeRequest, outcome: ChangeEvaluation): Promise<WriteOutcome | undefined>;
  /** The maximum number of mutations in one store transaction. */
  maxMutations: number;
};

export function createEstate(baseDeps: Deps): Estate {
  const { store } = baseDeps;
  const deps = { ...baseDeps, clock: createClockCache(store), retryLocks: createRetryLocks() };

  const submit: Estate['submit'] = async (changeSource) => {
    using attempts = startCommitAttempts(deps, changeSource);
    const gatedCommit = createGatedCommit(deps, gate);
    let writeOutcome: WriteOutcome | undefined;
    for (;;) {
      const { change, isRepeat } = await attempts.next();

      // Complete the change, compare its records and the minions, and run the checks in checks/all-checks.ts.
      const outcome = await evaluateChange(deps, change, isRepeat);
      assertChecksPassed(outcome);
      if (change.actor.onOutcome && !isRepeat) writeOutcome = await deps.describeWrite(change, outcome);

      // Get past the protections, ask the hooks, and commit. Start over if another write got in first.
      const result = await attempts.commit(change, outcome, gatedCommit);
      if (result === undefined) continue;
      if (!result.replayed && !change.bulk) deps.references.noteWrite(result.clock, outcome.mutations);

      // Tell the caller, the jobs and the audit log.
      if (writeOutcome !== undefined && !result.replayed) change.actor.onOutcome?.(writeOutcome);
      await runAfterCommit(deps, estate, change, outcome);
      return { ...result, warnings: outcome.warnings.map(({ detail }) => detail) };
    }
  };

  async function preview(change: ChangeRequest): Promise<ChangeEvaluation> {
    const checked = await checkRecords(deps, change);
    change.onRecords?.(checked);
    // Only the store can tell whether the records that a proposal touches have changed since it was made.
    const trialHolds = change.proposal && (await findHoldingProtections(change, checked));
    const outcome = await checkEffectsOnMinions(deps, change, checked);
    if (trialHolds !== undefined) return { ...outcome, held: trialHolds };
    if (!change.showsEffects && !change.showsMatches) return outcome;
    const { held, faults } = await predictProtectionHolds(store, withRuleMemberships(outcome).records);
    return { ...outcome, held, faults: [...outcome.faults, ...faults] };
  }

  async function findHoldingProtections(
    change: ChangeRequest,
    outcome: ChangeEvaluation,
  ): Promise<ChangeEvaluation['held']> {
    const { protections } = await runTrialCommit(store, change, outcome, {});
    return (await store.listProtections()).filter(({ id }) => protections.includes(id));
  }

  const estate: Estate = {
    store,
    submit,
    preview,
    openStage: () => openStage(store),
    checkRecord: (context, record) => checkRecord(deps, context, record),
    incarnation: async () => (await deps.clock.read()).incarnation,
    async write({ by, mutations, events = [] }) {
      const result = await writeBatch(store, { by, mutations, events });
      deps.onWritten({ mutations, records: [] });
      return result;
    },
  };
  const gate = deps.createGate(estate);
  return estate;
}
