// Every host joins `MASTER.secrets`, which holds the lookup secrets of all teams. That must give a team no way to them.
import { ColonnadeError, getLookupName, type Place } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import { describeFieldPath } from '@colonnade/value/outline';
import type { Principal } from '../../auth/authenticate.ts';
import { catchForbiddenError, requirePermissionOn } from '../../auth/rights.ts';
import { findReferenceTargets } from '../../effects/reference-graph.ts';
import type { RecordChange } from '../../estate/pipeline-types.ts';

/** @throws ColonnadeError `forbidden` */
export async function authorizeLookupAccess(
  principal: Principal,
  { kind, before, after }: RecordChange,
): Promise<void> {
  if (principal.access.teams.length === 0 || after === undefined) return;
  if (kind === 'schema' && !principal.access.estateWide.has('pillar:write'))
    requireLookupNames(principal, [after.name]);
  if (kind === 'pillar' && (await needsTeamRole(principal, after))) {
    const isInPlace = before?.pillarenv === after.pillarenv && before.name === after.name;
    requireLookupReferences(principal, after.value, isInPlace ? before.value : null);
  }
}

/**
 * Checks the new references in a stored value. A plain one counts too, because it would deliver whatever a lookup
 * secret doesn't encrypt, and tell whether the secret exists.
 * @throws ColonnadeError `forbidden`
 */
export function requireLookupReferences(
  principal: Principal,
  value: Value,
  previousValue: Value = null,
): void {
  const known = new Set(findReferenceTargets({ value: previousValue }));
  requireLookupNames(
    principal,
    (findReferenceTargets({ value }) ?? []).filter((name) => !known.has(name)),
  );
}

function requireLookupNames({ access }: Principal, names: readonly string[]): void {
  const prefixes = access.teams.flatMap(({ secret_refs }) => secret_refs);
  const isListed = (name: string) => prefixes.some((prefix) => name.startsWith(prefix));
  const denied = names.find((name) => getLookupName(name) !== undefined && !isListed(name));
  if (denied === undefined) return;
  throw new ColonnadeError(
    'forbidden',
    `${describeFieldPath([], denied)} names a lookup secret, which your team may not refer to or set a schema for. Ask an admin to add it to the team's "secret_refs"`,
    { reason: 'needs_right', details: { permission: 'secret:reveal', place: 'secret' } },
  );
}

async function needsTeamRole({ access }: Principal, pillar: Place): Promise<boolean> {
  const withoutTeams = { access: { ...access, teams: [] } };
  return (
    (await catchForbiddenError(() => requirePermissionOn(withoutTeams, 'pillar:write', pillar))) !== undefined
  );
}
