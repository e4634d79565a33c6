// Lists everyone who holds a role: the lines of the sign-in settings, and the tokens that work.
import {
  type AccessEntry,
  BOOTSTRAP_SUB,
  type GroupRole,
  ROOT_KEY_RULE_NAME,
  type SignInSettings,
} from '@colonnade/contracts';
import type { ApiTokenRecord } from '@colonnade/estate-store';
import { type GrantedRoles, splitRolesByScope } from '@colonnade/identity';
import { isTokenLive } from '../auth/api-token.ts';
import { isRevocation } from '../auth/revocations.ts';

export type RoleHolder = Pick<AccessEntry, 'kind' | 'name' | 'token_id'> & {
  granted: GrantedRoles;
  /** A bearer token from OIDC_ISSUER can't sign a grant, so it can place secrets but not reveal them. */
  isBearer?: boolean;
  inventoriesOf?: string | undefined;
};

export function listRoleHolders(
  settings: SignInSettings | undefined,
  bearerRoles: readonly GroupRole[],
  tokens: readonly ApiTokenRecord[],
): RoleHolder[] {
  const rootKey = {
    kind: 'root_key',
    name: ROOT_KEY_RULE_NAME,
    granted: splitRolesByScope([{ role: 'admin' }]),
  } as const;
  const isUsable = (token: ApiTokenRecord) =>
    !isRevocation(token) &&
    isTokenLive(token, Date.now()) &&
    // A sign-in that was obtained with an API token acts as that token.
    token.parentId === undefined &&
    !(settings?.retire_bootstrap_token && token.sub === BOOTSTRAP_SUB);
  return [
    ...listGroups(settings?.people?.roles ?? []),
    ...listGroups(bearerRoles).map((group) => ({ ...group, isBearer: true })),
    ...(settings?.ci ?? []).map(
      ({ name, roles }): RoleHolder => ({ kind: 'ci_rule', name, granted: splitRolesByScope(roles) }),
    ),
    ...(settings?.root_public_key === undefined ? [] : [rootKey]),
    ...tokens
      .filter(isUsable)
      .map(
        (token): RoleHolder => ({
          kind: token.identity === undefined ? 'token' : 'sign_in',
          name: token.sub,
          token_id: token.id,
          granted: token,
          inventoriesOf: token.inventoriesOf,
        }),
      )
      .sort((a, b) => a.kind.localeCompare(b.kind) || a.name.localeCompare(b.name)),
  ];
}

function listGroups(lines: readonly GroupRole[]): RoleHolder[] {
  return Array.from(
    Map.groupBy(lines, ({ group }) => group),
    ([name, groupLines]) => ({
      kind: 'group',
      name,
      granted: splitRolesByScope(groupLines.map(({ group: _, ...assignment }) => assignment)),
    }),
  );
}

/** Returns each of a holder's roles on its own, with the words that describe it. */
export function listSingleRoles({ roles, scopedRoles, teamRoles = [] }: GrantedRoles) {
  const none: GrantedRoles = { roles: [], scopedRoles: [] };
  return [
    ...roles.map((role) => ({ label: role, granted: { ...none, roles: [role] } })),
    ...teamRoles.map((teamRole) => ({
      label: `${teamRole.role} in the team ${teamRole.team}`,
      granted: { ...none, teamRoles: [teamRole] },
    })),
    ...scopedRoles.map((scopedRole) => ({
      label: `${scopedRole.role} with a scope`,
      granted: { ...none, scopedRoles: [scopedRole] },
    })),
  ];
}
