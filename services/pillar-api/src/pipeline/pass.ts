// Takes a checked change through the gate and the deletion hooks to its commit.
import type { Clearance, EstateStore } from '@colonnade/estate-store';
import type { Written } from '../estate/estate.ts';
import { endOfTrial } from '../estate/held.ts';
import { type Change, type Gate, type Outcome, ofKind, type Write } from '../estate/pipeline-types.ts';
import type { Lifecycle } from '../minions/lifecycle.ts';
import { commit } from './commit.ts';
import { DOORS } from './doors.ts';
import { findSkipped } from './evaluate.ts';

export type PassParts = Parameters<typeof findSkipped>[0] & { store: EstateStore; lifecycle: Lifecycle };

/** Returns the function that commits the attempts of one change, for which the hooks run only once. */
export function startPass(
  deps: PassParts,
  gate: Gate,
): (change: Change, outcome: Outcome) => Promise<Written> {
  let haveHooksRun = false;
  return (change, outcome) => {
    const { door, actor, bulk, proposal } = change;
    const write = async (clearance: Clearance, extraWrite?: Write) => {
      if (!clearance.isTrial && !haveHooksRun)
        haveHooksRun = await runDeletionHooks(deps, change, outcome, clearance);
      return await commit(deps.store, change, outcome, clearance, extraWrite);
    };
    if (DOORS[door].isAutomatic) return write({ isAutomatic: true });
    if (proposal !== undefined) return write({ passes: proposal.passes ?? [] }, proposal.ending);
    // Leave rule-based memberships out of a proposal, because they are recomputed when it is applied.
    const { mutations, events, isForced, records } = outcome;
    const offer =
      bulk?.offer ?? (() => ({ content: { mutations, events, door, isForced }, records, more: 0 }));
    return gate({ actor, offer, findSkipped: () => findSkipped(deps, change, outcome), commit: write });
  };
}

/** Runs the commit in the store, and rolls it back. */
export function tryOut(store: EstateStore, change: Change, outcome: Outcome, clearance: Clearance) {
  return endOfTrial(commit(store, change, outcome, { ...clearance, isTrial: true }));
}

/**
 * A hook may drain a host, so run hooks only for a deletion that would otherwise succeed. A move is not a deletion.
 * @returns whether the hooks have run
 */
async function runDeletionHooks(
  { store, lifecycle }: PassParts,
  change: Change,
  outcome: Outcome,
  clearance: Clearance,
): Promise<boolean> {
  const { request } = change.actor;
  const minion = ofKind(outcome.records, 'minion').find(({ after }) => after === undefined)?.before;
  if (minion === undefined || request === undefined) return false;
  if (!outcome.events.some(({ type }) => type === 'minion.deleted')) return false;
  const trial = await tryOut(store, change, outcome, clearance);
  if (trial.protections.length > 0) throw trial;
  await lifecycle.beforeDeletion(minion, request.principal.sub, request.call);
  return true;
}
