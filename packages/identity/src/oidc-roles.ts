import { readFileSync } from 'node:fs';
import {
  ColonnadeError,
  decode,
  type GroupRole,
  isForWholeEstate,
  type Role,
  type RoleLine,
  type ScopedRole,
  zGroupRoles,
} from '@colonnade/contracts';
import type { JWTPayload } from 'jose';
import { refuseToken, type TokenWording } from './issuer-token.ts';

export type HeldRoles = { roles: readonly Role[]; scopedRoles: readonly ScopedRole[] };

/**
 * Reads OIDC_ROLES_FILE.
 * @throws ColonnadeError `misconfigured`, describing the problem
 */
export function readGroupRoles(path: string): readonly GroupRole[] {
  try {
    return decode(zGroupRoles, readFileSync(path));
  } catch (cause) {
    const why = cause instanceof ColonnadeError ? cause.message : 'it cannot be read';
    throw new ColonnadeError('misconfigured', `OIDC_ROLES_FILE: ${path}: ${why}`, { cause });
  }
}

/**
 * Maps a token's groups to roles. Groups that aren't listed grant nothing.
 * @throws ColonnadeError `unauthorized` if the issuer omitted the groups
 */
export function rolesOfClaims(
  lines: readonly GroupRole[],
  claims: JWTPayload,
  groupsClaim: string,
  words: TokenWording,
): HeldRoles {
  if (Object.hasOwn(claims._claim_names ?? {}, groupsClaim)) {
    const why = `the user has too many groups, so the issuer left out "${groupsClaim}"`;
    throw refuseToken(words, `${why}. ${words.fewerGroups}`);
  }
  const groups = groupsOf(claims, groupsClaim);
  return rolesOfLines(
    lines.filter(({ group }) => groups.includes(group)).map(({ group: _, ...line }) => line),
  );
}

/** Separates estate-wide roles from scoped ones. */
export function rolesOfLines(lines: readonly RoleLine[]): HeldRoles {
  return {
    roles: [...new Set(lines.filter(isForWholeEstate).map(({ role }) => role))],
    scopedRoles: lines.filter((line) => !isForWholeEstate(line)) as ScopedRole[],
  };
}

/**
 * Reads a token's groups from the claim with this exact name (`https://example.com/roles`), or failing that, from a
 * dotted path (`realm_access.roles`). A string counts as one group, and anything other than a string or a list of
 * strings is ignored.
 */
function groupsOf(claims: object, path: string): readonly string[] {
  let at: unknown = claims;
  for (const step of Object.hasOwn(claims, path) ? [path] : path.split('.')) {
    if (typeof at !== 'object' || at === null || !Object.hasOwn(at, step)) return [];
    at = (at as Record<string, unknown>)[step];
  }
  if (typeof at === 'string') return [at];
  if (!Array.isArray(at)) return [];
  return at.filter((group) => typeof group === 'string');
}
