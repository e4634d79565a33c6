// Checks that need only a single record. They apply to every user, at every entry point.
import { ColonnadeError, checkMergeOptions, hasOutline } from '@colonnade/contracts';
import { type MinionRecord, type Mutation, namedCollections } from '@colonnade/estate-store';
import { claimsToDefine } from '@colonnade/policies';
import type { Principal } from '../../auth/authenticate.ts';
import { requireNamePermission, requireOn, requirePermission } from '../../auth/rights.ts';
import type { Estate } from '../../estate/estate.ts';
import type { Door, Fault, PillarChange } from '../../estate/pipeline-types.ts';
import { checkDefinition } from '../../policies/check-definition.ts';
import type { Schemas } from '../../schemas/schemas.ts';
import { DOORS } from '../doors.ts';
import type { MinionChange } from '../memberships.ts';
import { checkGrainReferences } from './grains.ts';
import { type PlaceParts, requirePlaces } from './places.ts';
import { checkOwnRecipes } from './recipes.ts';

export type RecordParts = PlaceParts & { schemas: Pick<Schemas, 'check' | 'faultsOf'> };

type CheckRequest = Parameters<Estate['checkPillar']>[0];
/** `estate` is used to look up a directive's technique. `caller` identifies the caller in the schema thread's queue. */
type Context = Omit<CheckRequest, 'principal'> & { caller: string };

/** @throws ColonnadeError `forbidden` | `value_invalid` | `unprocessable` */
export async function checkPillar(
  parts: RecordParts,
  { principal, ...context }: CheckRequest,
  change: PillarChange,
): Promise<void> {
  if (context.door === 'pillar')
    for (const side of [change.before, change.after]) if (side) requireNamePermission(principal, side.name);
  await requirePlaces(parts, principal, change);
  await checkValidity(parts, { ...context, caller: principal.rateKey }, change);
}

/**
 * Finds the first invalid pillar in a proposal. A pillar can be invalid because its technique has changed since, or
 * because an earlier release stored the proposal.
 */
export async function findInvalid(
  parts: RecordParts,
  context: Context,
  changes: readonly PillarChange[],
): Promise<Fault[]> {
  for (const change of changes) {
    try {
      await checkValidity(parts, context, change);
    } catch (cause) {
      if (!(cause instanceof ColonnadeError) || cause.retryable) throw cause;
      const detail = `the proposed pillar ${change.after?.name} is invalid: ${cause.message}`;
      const error = new ColonnadeError(cause.code, `${detail}. Close the proposal, and propose again`, {
        cause,
      });
      return [{ check: 'record', isRefused: true, detail, error }];
    }
  }
  return [];
}

async function checkValidity(
  { schemas }: RecordParts,
  { door, caller, estate }: Context,
  change: PillarChange,
) {
  const { after } = change;
  if (after === undefined) return;
  checkMergeOptions(after);
  checkGrainReferences(after);
  if (DOORS[door].certificates === 'refuse') checkOwnRecipes(change);
  if (mayDefinePolicy(door, change)) await checkDefinition({ store: estate, schemas, caller }, after);
}

/**
 * Whether to validate a pillar as a policy definition. Pillars that predate policies may use the same names, and can
 * still be edited, restored and imported.
 */
function mayDefinePolicy(door: Door, { before, after, isRestored }: PillarChange): boolean {
  if (after === undefined || hasOutline(after.value)) return false;
  const isNewName = before?.name !== after.name;
  if (!isNewName && before.value === after.value) return false;
  if (door !== 'pillar' || isRestored) return claimsToDefine(after.name, after.value);
  return isNewName || [before, after].some(({ value }) => claimsToDefine(after.name, value));
}

/**
 * Checks the permissions for membership changes. Members receive a collection's pillars, including its secrets, so
 * explicitly joining or leaving one needs permission on that collection. A moved or renamed minion counts as new, and
 * joins all of its collections again. A rule can select any minion, so it needs permission for the whole estate.
 * @throws ColonnadeError `forbidden`
 */
export async function requireMemberships(
  principal: Principal,
  mutations: readonly Mutation[],
  minions: readonly Pick<MinionChange, 'before' | 'after'>[],
): Promise<void> {
  if (mutations.some(({ kind }) => kind === 'collection.rule'))
    requirePermission(principal.access.whole, 'minion:write');
  const named = (minion: MinionRecord | undefined) => new Set(minion && namedCollections(minion));
  for (const { before, after } of minions.filter((one) => one.after !== undefined))
    for (const tgtId of named(after).symmetricDifference(named(before)))
      await requireOn(
        principal,
        'minion:write',
        { tgtType: 'collection', tgtId },
        `the minion would join or leave the collection ${tgtId}`,
      );
}
