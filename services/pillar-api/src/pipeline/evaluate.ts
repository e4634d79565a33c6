// The first half of the write pipeline, up to the gate. It writes nothing.
import { once } from 'node:events';
import { toColonnadeError } from '@colonnade/contracts';
import type { Mutation, PillarRecord } from '@colonnade/estate-store';
import type { OwnNames } from '../effects/describe.ts';
import type { Estate } from '../estate/estate.ts';
import type { Change, Check, Outcome, PillarChange } from '../estate/pipeline-types.ts';
import type { Kms } from '../kms/kms.ts';
import { findNameFaults } from './checks/certificate-names.ts';
import { compareMinions, type EffectParts } from './checks/effects.ts';
import { findRecipeFaults } from './checks/recipes.ts';
import { checkPillar, findInvalid, type RecordParts, requireMemberships } from './checks/records.ts';
import { asDenied, mayBreakMerges } from './checks/rights.ts';
import type { SyntaxCheck } from './checks/syntax.ts';
import { basisOf, joinBases } from './claims.ts';
import { DOORS, verdictsOf } from './doors.ts';
import { deriveEvents } from './events.ts';
import { completeGrains } from './grains.ts';
import { completeMemberships } from './memberships.ts';
import { comparePillars, completeDeletions } from './pillars.ts';
import { readRuleBasis } from './rule-basis.ts';

export type EvaluateParts = EffectParts &
  RecordParts & { store: Estate['store']; kms: Pick<Kms, 'listAuthorities'>; checkSyntax: SyntaxCheck };

const CHECKS: readonly Check[] = ['references', 'schemas', 'certificates'];
/** How long an emergency waits to find out which checks it would have failed. */
const SKIPPED_MS = 10_000;

/**
 * Completes a change, compares its records, and checks each of them.
 * @throws ColonnadeError for a record that is invalid, or that the actor may not write
 */
export async function evaluateRecords(parts: EvaluateParts, change: Change): Promise<Outcome> {
  const { store } = parts;
  const { door, actor, bulk, proposal } = change;
  const isNew = bulk === undefined && proposal === undefined;
  const asked = isNew ? await completeDeletions(store, change.mutations) : change.mutations;
  const ruleBasis = await readRuleBasis(parts, change);
  const { minions, ...completed } = await completeMemberships(store, asked, change);
  const isPlanned = bulk !== undefined && proposal === undefined;
  const pillars = isPlanned ? [] : await comparePillars(store, asked, change.known);
  // Imports and applies check directives against the stored techniques, so their proposals do too.
  const estate = bulk === undefined ? { findPillar: findAfter(store, pillars) } : store;
  const principal = isNew ? actor.request?.principal : undefined;
  if (principal !== undefined) {
    await requireMemberships(principal, asked, minions);
    for (const pillar of pillars) await checkPillar(parts, { door, principal, estate }, pillar);
  }
  const faults = proposal
    ? await findInvalid(parts, { door, caller: `user:${actor.name}`, estate }, pillars)
    : [];
  // These two doors only rewrite syntax that is already stored.
  if (door !== 'automatic' && door !== 'rotation') await parts.checkSyntax(asked);
  const derived = isNew ? deriveEvents(completed, pillars, minions) : [];
  const grains = await completeGrains(parts, completed.mutations);
  // If a minion's memberships also change, a later event lists the new ones.
  const events = [...grains.events, ...derived];
  const basis = joinBases(grains.basis, proposal && !completed.changesRules ? undefined : ruleBasis);
  return {
    ...completed,
    ...grains,
    basis,
    events,
    pillars,
    effects: undefined,
    faults,
    skipped: [],
    held: [],
  };
}

/**
 * Adds the change's effects on minions, and any problems it causes.
 * @throws ColonnadeError as for `findEffects`
 */
export async function evaluateMinions(
  parts: EvaluateParts,
  change: Change,
  outcome: Outcome,
): Promise<Outcome> {
  const { door, actor, showsEffects } = change;
  const mutations = withRuled(outcome);
  const waived = verdictsOf(door, actor);
  const isOverridden = DOORS[door].references === 'refuse' && waived.references !== 'refuse';
  const principal = isOverridden && change.proposal === undefined ? actor.request?.principal : undefined;
  const isDenied = principal !== undefined && !(await mayBreakMerges(principal, outcome.pillars));
  const verdicts = isDenied ? ({ ...waived, references: 'refuse', certificates: 'refuse' } as const) : waived;

  const own = ownNamesOf(change, outcome);
  const { effects, coverageOf, warnings, faults, ...compared } = await compareMinions(
    parts,
    { ...change, mutations },
    verdicts,
    own,
  );
  const pillars = change.bulk === undefined ? outcome.pillars : undefined;
  const checked = basisOf({ ...compared, mutations, pillars, verdicts });
  // Join them only for proposals. Other changes may reuse their records on a retry, where the old basis would fail.
  const basis = change.proposal ? joinBases(checked, outcome.basis) : (checked ?? outcome.basis);
  const certificates = verdicts.certificates === 'refuse' || showsEffects ? verdicts.certificates : 'skip';
  // Only imports may exceed the recipe limit, so that exports that predate the limit remain importable.
  const asked = { certificates, refusesTooMany: door !== 'import', hidesMinions: own !== undefined } as const;
  if (door !== 'automatic') faults.push(...(await findRecipeFaults(parts, mutations, asked)));
  if (door !== 'automatic') faults.push(...(await findNameFaults(parts.store, mutations)));
  const skipped = CHECKS.filter((check) => verdicts[check] !== 'refuse');
  const all = [...outcome.faults, ...(isDenied ? faults.map(asDenied) : faults)];
  return { ...outcome, effects, coverageOf, warnings, faults: all, skipped, basis };
}

/** Runs the checks that an emergency waives, and describes what they find. They may delay it, but never stop it. */
export async function findSkipped(
  parts: EvaluateParts & { onChecksFailed(error: unknown): void },
  change: Change,
  outcome: Outcome,
): Promise<string[]> {
  const signal = AbortSignal.timeout(SKIPPED_MS);
  const actor = { ...change.actor, way: 'write', force: false } as const;
  const checked = evaluateMinions(parts, { ...change, actor, signal, showsEffects: false }, outcome);
  const found = await Promise.race([
    checked.catch((error: unknown) => {
      parts.onChecksFailed(error);
      return toColonnadeError(error).code;
    }),
    once(signal, 'abort').then(() => 'timeout'),
  ]);
  if (typeof found === 'string')
    return [
      `the checks did not finish (${found}), so the change may break references, schemas or certificates`,
    ];
  return found.faults.filter(({ isRefused }) => isRefused).map(({ detail }) => detail);
}

/** A repository's plan is checked against its own rights, and shows its effects anyway. */
function ownNamesOf({ actor, bulk }: Change, { pillars }: Outcome): OwnNames {
  const readsAll = actor.request?.principal.access.whole.has('estate:read') ?? true;
  if (readsAll || bulk !== undefined) return undefined;
  return pillars.flatMap(({ before, after }) => [before?.name ?? [], after?.name ?? []].flat());
}

export function withRuled({ mutations, ruled }: Outcome): readonly Mutation[] {
  return ruled.mutations.length === 0 ? mutations : [...mutations, ...ruled.mutations];
}

/**
 * Finds pillars as they will be after the change, so that a directive is checked against a technique written along with
 * it.
 */
function findAfter(store: Estate['store'], pillars: readonly PillarChange[]): Estate['store']['findPillar'] {
  return async (tgtType, tgtId, name, pillarenv) => {
    const written = pillars.find(({ after }) => after?.name === name && after.pillarenv === pillarenv)?.after;
    return (written as PillarRecord | undefined) ?? (await store.findPillar(tgtType, tgtId, name, pillarenv));
  };
}
