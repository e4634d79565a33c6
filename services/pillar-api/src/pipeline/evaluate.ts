// The first half of the write pipeline, up to the gate. It writes nothing.
import { once } from 'node:events';
import { toColonnadeError } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { findEffects } from '../effects/effects.ts';
import type { Estate } from '../estate/estate.ts';
import {
  type ChangeEvaluation,
  type ChangeRequest,
  filterChangesByKind,
  type PillarRecordChange,
} from '../estate/pipeline-types.ts';
import type { ChangeCheckDeps, CheckSubject } from './checks/check.ts';
import { listLookupRisks } from './checks/lookup-loss.ts';
import { canForceBreakingChange, FORCIBLE_CHECKS, toForceDenial } from './checks/permissions.ts';
import { assertChecksPassed, runChangeChecks } from './checks/run.ts';
import type { MinionComparisonDeps } from './compare.ts';
import { compareForCaller, getTeamViewer } from './compare-for-caller.ts';
import { computeLookupBasis, computeWriteBasis, mergeWriteBases } from './conflict-claims.ts';
import { announceCrowdedMinions } from './crowded-minions.ts';
import { getCheckEnforcementLevels, getEntryPointRules, isCheckEnforced } from './entry-points.ts';
import { combineEvents, deriveEvents } from './events.ts';
import { addGrainChangeEffects } from './grains.ts';
import { addRuleMembershipChanges } from './memberships.ts';
import { addGeneratedValueDeletions } from './pillar-deletions.ts';
import { buildRecordChanges } from './records.ts';
import { readRuleBasis } from './rule-basis.ts';
import { deletesCollection } from './stage.ts';
import { announceUndecidedMemberships } from './undecided-memberships.ts';

export type EvaluateDeps = MinionComparisonDeps & ChangeCheckDeps;

/** How long an emergency waits to find out which checks it would have failed. */
const SKIPPED_CHECKS_TIMEOUT_MS = 10_000;

/**
 * Returns the outcome to commit, including all of its events.
 * @param isRepeat whether another write has landed since the change's preview
 */
export async function evaluateChange(
  deps: EvaluateDeps,
  change: ChangeRequest,
  isRepeat: boolean,
): Promise<ChangeEvaluation> {
  const { previewed } = change;
  let outcome = isRepeat ? undefined : previewed;
  if (outcome === undefined) {
    const checked =
      (getEntryPointRules(change).keepsMembers && previewed) || (await checkRecords(deps, change));
    outcome = await checkEffectsOnMinions(deps, { ...change, showsEffects: false }, checked);
  }
  return { ...outcome, events: combineEvents(change, outcome) };
}

/**
 * Completes a change, compares its records, and checks them.
 * @throws ColonnadeError for a record that is invalid, or that the actor may not write
 */
export async function checkRecords(deps: EvaluateDeps, change: ChangeRequest): Promise<ChangeEvaluation> {
  const { store } = deps;
  const { isComplete, pinsMembers } = getEntryPointRules(change);
  const { known, bulk: { records: streamedRecords } = {} } = change;
  const mutations = addCollectionHolders(
    deps,
    isComplete ? change.mutations : await addGeneratedValueDeletions(store, change.mutations),
  );
  const ruleBasis = await readRuleBasis(deps, change);
  const { minions, ...completed } = await addRuleMembershipChanges(store, mutations, change);
  const records =
    streamedRecords ?? (await buildRecordChanges(store, completed.mutations, { known, minions }));
  // A planner has already passed its records to `checkRecord`.
  const unchecked = { ...completed, records: streamedRecords ? [] : records, effects: undefined };
  const results = await runChangeChecks(deps, 'records', buildCheckSubject(store, change, unchecked));
  const grains = await addGrainChangeEffects(deps, completed.mutations);
  const undecidedEvents = await announceUndecidedMemberships(store, completed);
  return {
    ...completed,
    ...results,
    ...grains,
    records,
    pillars: filterChangesByKind(records, 'pillar'),
    // If a minion's memberships also change, a later event lists the new ones.
    events: [
      ...grains.events,
      ...undecidedEvents,
      ...announceCrowdedMinions({ ...completed, records }),
      ...(isComplete ? [] : deriveEvents({ records })),
    ],
    basis: mergeWriteBases(
      grains.basis,
      pinsMembers && completed.matchedAt === undefined ? undefined : ruleBasis,
    ),
    effects: undefined,
    isForced: false,
    held: [],
  };
}

/** Records whose roles named each deleted collection, so that later roles for the same ID don't inherit its history. */
function addCollectionHolders(
  { listCollectionHolders }: ChangeCheckDeps,
  mutations: ChangeRequest['mutations'],
) {
  if (listCollectionHolders === undefined || !mutations.some(deletesCollection)) return mutations;
  return mutations.map((mutation) =>
    mutation.kind === 'collection.delete'
      ? { ...mutation, holders: listCollectionHolders(mutation.id) }
      : mutation,
  );
}

export async function checkRecord(
  deps: ChangeCheckDeps,
  ...[context, record]: Parameters<Estate['checkRecord']>
): ReturnType<Estate['checkRecord']> {
  const subject = { ...context, bulk: { audited: [] }, records: [record], mutations: [], effects: undefined };
  const results = await runChangeChecks(deps, 'records', subject);
  assertChecksPassed(results);
  return results.warnings;
}

/**
 * Compares the minions before and after the change, and checks them.
 * @throws ColonnadeError as for `findEffects`
 */
export async function checkEffectsOnMinions(
  deps: EvaluateDeps,
  change: ChangeRequest,
  outcome: ChangeEvaluation,
): Promise<ChangeEvaluation> {
  const { door, actor } = change;
  const { hasNoCaller, claimsAll, pinsMembers } = getEntryPointRules(change);
  const fullWrite = withRuleMemberships(outcome);
  const waivedVerdicts = getCheckEnforcementLevels(door, actor);
  const waivedChecks = FORCIBLE_CHECKS.filter(
    (check) => isCheckEnforced(door, check) && waivedVerdicts[check] !== 'refuse',
  );
  const principal =
    waivedChecks.length > 0 && !hasNoCaller ? (change.principal ?? actor.request?.principal) : undefined;
  const isDenied = principal !== undefined && !(await canForceBreakingChange(principal, outcome.pillars));
  const verdicts = isDenied
    ? { ...waivedVerdicts, ...Object.fromEntries(waivedChecks.map((check) => [check, 'refuse'] as const)) }
    : waivedVerdicts;

  const { effects, getCoverage, warnings, checked, ...comparison } = await compareForCaller(
    deps,
    { ...change, ...fullWrite },
    verdicts,
  );
  let hasComparedLookups = false;
  const subject = {
    ...buildCheckSubject(deps.store, change, { ...fullWrite, effects }),
    ...checked,
    crowded: outcome.crowded,
    onLookupsCompared() {
      hasComparedLookups = true;
    },
  };
  const results = await runChangeChecks(deps, 'minions', subject, verdicts);
  if (change.warningScopes !== undefined && outcome.faults.length + results.faults.length === 0)
    await findEffects(deps.store, deps.references, fullWrite.mutations, {
      minionScopes: change.warningScopes,
      viewer: getTeamViewer(change),
      signal: change.signal,
      onWarnings: (newWarnings) => results.warnings.push(...newWarnings),
    });
  const lookupRisks = verdicts.lookupLoss === 'refuse' ? listLookupRisks(door, fullWrite.records) : [];
  const basis = mergeWriteBases(
    computeWriteBasis({ ...comparison, records: fullWrite.records, claimsAll, verdicts }),
    computeLookupBasis({ clock: comparison.clock, records: lookupRisks, claimsAll }, hasComparedLookups),
  );
  return {
    ...outcome,
    effects,
    getCoverage,
    faults: [...outcome.faults, ...(isDenied ? results.faults.map(toForceDenial) : results.faults)],
    warnings: [...outcome.warnings, ...warnings, ...results.warnings],
    isForced: actor.force && !isDenied,
    // Join them only for proposals. Other changes may reuse their records on a retry, where the old basis would fail.
    basis: pinsMembers ? mergeWriteBases(basis, outcome.basis) : (basis ?? outcome.basis),
  };
}

function buildCheckSubject(
  store: Estate['store'],
  change: ChangeRequest,
  { records, mutations, effects }: Pick<ChangeEvaluation, 'records' | 'mutations' | 'effects'>,
): CheckSubject {
  const { door, actor, bulk, proposal, showsEffects = false, principal: actingPrincipal, signal } = change;
  const { hasNoCaller, findsStored } = getEntryPointRules({ door, bulk, proposal });
  const principal = hasNoCaller ? undefined : (actingPrincipal ?? actor.request?.principal);
  const findPillar = createPillarFinder(store, findsStored ? [] : filterChangesByKind(records, 'pillar'));
  return {
    door,
    actor,
    bulk,
    proposal,
    showsEffects,
    records,
    mutations,
    effects,
    principal,
    viewer: getTeamViewer(change),
    findPillar,
    signal,
  };
}

/** Runs the checks that an emergency waives, and describes what they find. They may delay it, but never stop it. */
export async function describeSkippedChecks(
  deps: EvaluateDeps & {
    /** Logs the error that stopped the checks, since the emergency proceeds without them. */
    onChecksFailed(error: unknown): void;
  },
  change: ChangeRequest,
  outcome: ChangeEvaluation,
): Promise<string[]> {
  const signal = AbortSignal.timeout(SKIPPED_CHECKS_TIMEOUT_MS);
  const actor = { ...change.actor, way: 'write', force: false } as const;
  const pendingOutcome = checkEffectsOnMinions(
    deps,
    { ...change, actor, signal, showsEffects: false },
    outcome,
  );
  const result = await Promise.race([
    pendingOutcome.catch((error: unknown) => {
      deps.onChecksFailed(error);
      return toColonnadeError(error).code;
    }),
    once(signal, 'abort').then(() => 'timeout'),
  ]);
  if (typeof result === 'string')
    return [
      `the checks did not finish (${result}), so the change may break references, schemas or certificates`,
    ];
  return result.faults.filter(({ isRefused }) => isRefused).map(({ detail }) => detail);
}

export function withRuleMemberships({
  mutations,
  records,
  ruled,
}: ChangeEvaluation): Pick<ChangeEvaluation, 'mutations' | 'records'> {
  if (ruled.mutations.length === 0) return { mutations, records };
  return { mutations: [...mutations, ...ruled.mutations], records: [...records, ...ruled.records] };
}

/**
 * Finds pillars as they will be after the change, so that a directive is checked against a technique written along with
 * it.
 */
function createPillarFinder(
  store: Estate['store'],
  pillars: readonly PillarRecordChange[],
): Estate['store']['findPillar'] {
  return async (tgtType, tgtId, name, pillarenv) => {
    const writtenPillar = pillars.find(
      ({ after }) => after?.name === name && after.pillarenv === pillarenv,
    )?.after;
    return (
      (writtenPillar as PillarRecord | undefined) ?? (await store.findPillar(tgtType, tgtId, name, pillarenv))
    );
  };
}
