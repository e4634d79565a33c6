import type { ApiTokenRecord } from '@colonnade/estate-store';
import { CI_USER_PREFIX, type GrantedRoles, splitRolesByScope } from '@colonnade/identity';
import { isTokenLive } from './api-token.ts';
import { computeRights } from './authenticate.ts';
import type { CallerAccess } from './caller-access.ts';
import type { createPastTargetLocator } from './past-targets.ts';
import type { SignInRole } from './sign-in-roles.ts';

/** A holder of roles, with what it takes to judge their rights to a deleted collection. */
export type SecretReader = Parameters<typeof createPastTargetLocator>[1];

/**
 * Lists those who may reveal only some secrets: every team, and the tokens, groups and CI jobs with a scope. A team counts
 * even without a secret-reader, because its editors can deliver the secrets that it owns to its hosts.
 */
export function listSecretReaders(
  { tree, declaredTeams = {} }: CallerAccess,
  signInRoles: readonly SignInRole[],
  tokens: readonly ApiTokenRecord[],
): SecretReader[] {
  const withRoles = (granted: GrantedRoles) => ({
    access: computeRights(granted, tree, declaredTeams).access,
  });
  const holders: SecretReader[] = [
    ...tokens
      .filter((token) => isTokenLive(token, Date.now()))
      .map((token) => ({
        ...withRoles(token),
        sub: token.sub,
        tokenId: token.id,
        groups: token.groups,
        identity: token.identity,
      })),
    ...Array.from(Map.groupBy(signInRoles, ({ holder }) => holder).values(), (lines) => {
      const { group = '', ci } = lines[0] as SignInRole;
      const reader = withRoles(splitRolesByScope(lines));
      return ci === undefined
        ? { ...reader, groups: [group] }
        : { ...reader, sub: CI_USER_PREFIX + ci, identity: { kind: 'ci' } as const };
    }),
  ];
  return [
    ...Object.keys(declaredTeams).map((team) =>
      withRoles({ roles: [], scopedRoles: [], teamRoles: [{ role: 'secret-reader', team }] }),
    ),
    ...holders.filter(({ access }) => access.scoped.some(({ role }) => role === 'secret-reader')),
  ];
}
