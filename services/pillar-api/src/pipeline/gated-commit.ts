// Takes a checked change through the gate and the deletion hooks to its commit.

import type { EstateStore, ProtectionClearance } from '@colonnade/estate-store';
import type { CommittedWrite } from '../estate/estate.ts';
import { waitForTrialWrite } from '../estate/held-writes.ts';
import {
  type ApprovalGate,
  type ChangeEvaluation,
  type ChangeRequest,
  type EstateWrite,
  filterChangesByKind,
} from '../estate/pipeline-types.ts';
import type { MinionLifecycle } from '../minions/lifecycle.ts';
import { commitChange } from './commit.ts';
import { getTeamViewer } from './compare-for-caller.ts';
import { ENTRY_POINT_RULES } from './entry-points.ts';
import { describeSkippedChecks } from './evaluate.ts';
import { type ServiceGrantDeps, updateServiceGrants } from './service-grants.ts';

export type GatedCommitDeps = Parameters<typeof describeSkippedChecks>[0] &
  ServiceGrantDeps & {
    store: EstateStore;
    lifecycle: MinionLifecycle;
  };

/** Returns the function that commits the attempts of one change, for which the hooks run only once. */
export function createGatedCommit(
  deps: GatedCommitDeps,
  gate: ApprovalGate,
): (change: ChangeRequest, outcome: ChangeEvaluation) => Promise<CommittedWrite> {
  let haveHooksRun = false;
  return async (change, outcome) => {
    const { door, actor, bulk, proposal } = change;
    await actor.request?.recorded;
    const write = async (clearance: ProtectionClearance, extraWrite?: EstateWrite) => {
      await checkDeletionCondition(deps, outcome);
      if (!clearance.isTrial && !haveHooksRun) {
        haveHooksRun = await runDeletionHooks(deps, change, outcome, clearance);
        // The host may have come back while the hooks ran.
        if (haveHooksRun) await checkDeletionCondition(deps, outcome);
      }
      if (!clearance.isTrial)
        await updateServiceGrants(deps, change, outcome, () =>
          requireCommittable(deps.store, change, outcome, clearance),
        );
      return await commitChange(deps.store, change, outcome, clearance, extraWrite);
    };
    if (ENTRY_POINT_RULES[door].isAutomatic) return write({ isAutomatic: true });
    if (proposal !== undefined) return write({ passes: proposal.passes ?? [] }, proposal.ending);
    // Leave rule-based memberships out of a proposal, because they are recomputed when it is applied.
    const { mutations, events, isForced, records } = outcome;
    const offer =
      bulk?.offer ?? (() => ({ content: { mutations, events, door, isForced }, records, more: 0 }));
    return gate({
      actor,
      viewer: getTeamViewer(change),
      offer,
      findSkipped: () => describeSkippedChecks(deps, change, outcome),
      commit: write,
    });
  };
}

/** Runs the commit in the store, and rolls it back. */
export function runTrialCommit(
  store: EstateStore,
  change: ChangeRequest,
  outcome: ChangeEvaluation,
  clearance: ProtectionClearance,
) {
  return waitForTrialWrite(commitChange(store, change, outcome, { ...clearance, isTrial: true }));
}

/** @throws HeldError, and the store's other errors */
async function requireCommittable(...args: Parameters<typeof runTrialCommit>): Promise<void> {
  const trial = await runTrialCommit(...args);
  if (trial.protections.length > 0) throw trial;
}

async function checkDeletionCondition(
  { store, lifecycle }: GatedCommitDeps,
  { mutations }: ChangeEvaluation,
): Promise<void> {
  const deletion = mutations.find((mutation) => mutation.kind === 'minion.delete');
  if (deletion?.condition === undefined) return;
  const minion = await store.getMinion(deletion.master, deletion.id);
  if (minion !== undefined) await lifecycle.requireCondition(minion, deletion.condition);
}

/**
 * A hook may drain a host, so run hooks only for a deletion that would otherwise succeed. A move is not a deletion.
 * @returns whether the hooks have run
 */
async function runDeletionHooks(
  { store, lifecycle }: GatedCommitDeps,
  change: ChangeRequest,
  outcome: ChangeEvaluation,
  clearance: ProtectionClearance,
): Promise<boolean> {
  const { request } = change.actor;
  const minion = filterChangesByKind(outcome.records, 'minion').find(
    ({ after }) => after === undefined,
  )?.before;
  if (minion === undefined || request === undefined) return false;
  if (!outcome.events.some(({ type }) => type === 'minion.deleted')) return false;
  await requireCommittable(store, change, outcome, clearance);
  await lifecycle.beforeDeletion(minion, request.principal, request.call);
  return true;
}
