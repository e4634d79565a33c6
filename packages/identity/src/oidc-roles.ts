import { readFileSync } from 'node:fs';
import {
  ColonnadeError,
  decode,
  type GroupRole,
  isForWholeEstate,
  listUndeclaredTeams,
  type Role,
  type RoleAssignment,
  type ScopedRole,
  type TeamRole,
  type Teams,
  zGroupRoles,
} from '@colonnade/contracts';
import { decodeTextFile } from '@colonnade/contracts/text-file';
import type { JWTPayload } from 'jose';
import { type TokenErrorWording, tokenRejectedError } from './issuer-token.ts';

export type GrantedRoles = {
  roles: readonly Role[];
  scopedRoles: readonly ScopedRole[];
  teamRoles?: readonly TeamRole[];
  /** The holder's groups at the issuer, as far as a role line names them. */
  groups?: readonly string[];
};

/**
 * Reads OIDC_ROLES_FILE.
 * @throws ColonnadeError `misconfigured`, describing the problem
 */
export function readGroupRoles(path: string, teams?: Teams): readonly GroupRole[] {
  try {
    const lines = decode(zGroupRoles, decodeTextFile(readFileSync(path), 'it'));
    const problems = listUndeclaredTeams(teams, lines).map(
      (problem) => `${problem.path.join('.')}: ${problem.message}`,
    );
    if (problems.length > 0) throw new ColonnadeError('misconfigured', problems.join('; '));
    return lines;
  } catch (cause) {
    const reason = cause instanceof ColonnadeError ? cause.message : 'it cannot be read';
    throw new ColonnadeError('misconfigured', `OIDC_ROLES_FILE: ${path}: ${reason}`, { cause });
  }
}

/**
 * Maps a token's groups to roles. A string counts as one group, and groups that aren't listed grant nothing.
 * @throws ColonnadeError `unauthorized` if the issuer omitted the groups
 */
export function mapClaimsToRoles(
  groupRoles: readonly GroupRole[],
  claims: JWTPayload,
  groupsClaim: string,
  wording: TokenErrorWording,
): GrantedRoles {
  if (hasTooManyGroups(claims, groupsClaim)) {
    const reason = `the user has too many groups, so the issuer left out "${groupsClaim}"`;
    throw tokenRejectedError(wording, `${reason}. ${wording.fewerGroups}`);
  }
  const groups = getGroups(claims, groupsClaim);
  const lines = groupRoles.filter(({ group }) => groups.includes(group));
  return {
    ...splitRolesByScope(lines.map(({ group: _, ...assignment }) => assignment)),
    ...(lines.length > 0 && { groups: [...new Set(lines.map(({ group }) => group))] }),
  };
}

export function getGroups(claims: JWTPayload, groupsClaim: string): string[] {
  return [findClaim(claims, groupsClaim)].flat().filter((group) => typeof group === 'string');
}

/** Whether the claims contain the groups, or say why they don't. */
export function hasGroupsClaim(claims: JWTPayload, groupsClaim: string): boolean {
  return findClaim(claims, groupsClaim) !== undefined || hasTooManyGroups(claims, groupsClaim);
}

function hasTooManyGroups(claims: JWTPayload, groupsClaim: string): boolean {
  return Object.hasOwn(claims._claim_names ?? {}, groupsClaim);
}

/** Separates estate-wide, scoped and team roles. */
export function splitRolesByScope(assignments: readonly RoleAssignment[]): GrantedRoles {
  const inTeams = assignments.filter(({ team }) => team !== undefined) as TeamRole[];
  const teamRoles = [...new Map(inTeams.map((line) => [`${line.role} ${line.team}`, line])).values()];
  return {
    roles: [...new Set(assignments.filter(isForWholeEstate).map(({ role }) => role))],
    scopedRoles: assignments.filter(
      (line) => !isForWholeEstate(line) && line.team === undefined,
    ) as ScopedRole[],
    ...(teamRoles.length > 0 && { teamRoles }),
  };
}

/**
 * Reads the claim with this exact name (`https://example.com/roles`), or failing that, the one at a dotted path
 * (`realm_access.roles`).
 */
function findClaim(claims: object, path: string): unknown {
  let current: unknown = claims;
  for (const step of Object.hasOwn(claims, path) ? [path] : path.split('.')) {
    if (typeof current !== 'object' || current === null || !Object.hasOwn(current, step)) return undefined;
    current = (current as Record<string, unknown>)[step];
  }
  return current ?? undefined;
}
