// The checks that one record can answer. They apply to every user, whatever the door.
import { checkMergeOptions, hasOutline } from '@colonnade/contracts';
import { type MinionRecord, namedCollections } from '@colonnade/estate-store';
import { claimsToDefine } from '@colonnade/policies';
import type { Principal } from '../../auth/authenticate.ts';
import { requireOn } from '../../auth/rights.ts';
import type { Door, PillarChange } from '../../estate/change.ts';
import type { Estate } from '../../estate/estate.ts';
import { checkDefinition } from '../../policies/check-definition.ts';
import type { Schemas } from '../../schemas/schemas.ts';
import { DOORS } from '../doors.ts';
import type { MinionChange } from '../memberships.ts';
import { checkGrainReferences } from './grains.ts';
import { type PlaceParts, requirePlaces } from './places.ts';
import { checkOwnRecipes } from './recipes.ts';

export type RecordParts = PlaceParts & { schemas: Pick<Schemas, 'check' | 'faultsOf'> };

/**
 * @param estate finds the technique of a directive
 * @throws ColonnadeError `forbidden` | `value_invalid` | `unprocessable`
 */
export async function checkPillar(
  parts: RecordParts,
  { door, principal, estate }: Parameters<Estate['checkPillar']>[0],
  change: PillarChange,
): Promise<void> {
  const { after } = change;
  if (after === undefined) return;
  await requirePlaces(parts, principal, change);
  checkMergeOptions(after);
  checkGrainReferences(after);
  if (DOORS[door].certificates === 'refuse') checkOwnRecipes(change);
  if (mayDefinePolicy(door, change))
    await checkDefinition({ store: estate, schemas: parts.schemas, principal }, after);
}

/** Pillars from before policies may have a policy's name. They can be edited, restored and imported as they are. */
function mayDefinePolicy(door: Door, { before, after, isRestored }: PillarChange): boolean {
  if (after === undefined || hasOutline(after.value)) return false;
  const isNewName = before?.name !== after.name;
  if (!isNewName && before.value === after.value) return false;
  if (door !== 'pillar' || isRestored) return claimsToDefine(after.name, after.value);
  return isNewName || [before, after].some(({ value }) => claimsToDefine(after.name, value));
}

/**
 * A member gets the collection's pillars, secrets included, so joining or leaving by name needs the right on that
 * collection. A moved or renamed minion is a new reader, and joins all of its collections again.
 * @throws ColonnadeError `forbidden`
 */
export async function requireMemberships(
  principal: Principal,
  { before, after }: MinionChange,
): Promise<void> {
  if (after === undefined) return;
  const named = (minion: MinionRecord | undefined) => new Set(minion && namedCollections(minion));
  for (const tgtId of named(after).symmetricDifference(named(before)))
    await requireOn(principal, 'minion:write', { tgtType: 'collection', tgtId });
}
