// Rules for API tokens that pillar-api and crypto-kms both apply.
import {
  ColonnadeError,
  type GRANT_KEY_RIGHTS,
  getRolePermissions,
  type Role,
  type RoleScope,
  type SignInSettings,
  type TeamRole,
} from '@colonnade/contracts';
import type { GrantedRoles } from './oidc-roles.ts';

/** When sign-in for people is enabled, new API token names must have this prefix and people's names must not. */
export const API_TOKEN_NAME_PREFIX = 'token/';

/** Returns the rights that crypto-kms grants to a token with these roles. Team roles add none. */
export function getKmsRightsForRoles({
  roles,
  scopedRoles,
}: GrantedRoles): (typeof GRANT_KEY_RIGHTS)[number][] {
  const permissions = getRolePermissions([...roles, ...scopedRoles.map(({ role }) => role)]);
  const reveal = permissions.has('secret:reveal') ? (['reveal'] as const) : [];
  const admin = permissions.has('token:write') ? (['admin'] as const) : [];
  const task = permissions.has('pillar:write') ? (['task'] as const) : [];
  return [...reveal, ...admin, ...task];
}

/**
 * Returns the scopes in which a token may reveal secrets. crypto-kms enforces them as far as it can without reading the
 * estate.
 */
export function getRevealScopes({ roles, scopedRoles }: GrantedRoles): { reveal_scopes?: RoleScope[] } {
  const canReveal = (role: Role) => getRolePermissions([role]).has('secret:reveal');
  if (roles.some(canReveal)) return {};
  const scopes = scopedRoles.filter(({ role }) => canReveal(role)).map(({ role: _, ...scope }) => scope);
  return scopes.length === 0 ? {} : { reveal_scopes: scopes };
}

/** Returns the team roles that crypto-kms needs to know. A viewer asks nothing of it. */
export function getKmsTeamRoles({ teamRoles = [] }: GrantedRoles): { team_roles?: TeamRole[] } {
  const team_roles = teamRoles.filter(({ role }) => role !== 'viewer');
  return team_roles.length === 0 ? {} : { team_roles };
}

/** Whether an API token with these roles is registered with crypto-kms. */
export function isKnownToKms(roles: GrantedRoles): boolean {
  return getKmsRightsForRoles(roles).length > 0 || getKmsTeamRoles(roles).team_roles !== undefined;
}

/** The default and maximum lifetime of a new API token, or undefined if there is no limit. */
export function getMaxTokenLifetimeS(settings: SignInSettings | undefined): number | undefined {
  return settings?.max_token_days === undefined ? undefined : settings.max_token_days * 86_400;
}

/**
 * Validates the name and lifetime of a new API token.
 * @param lifetimeS undefined if the token never expires
 * @throws ColonnadeError `unprocessable`
 */
export function checkTokenNameAndLifetime(
  settings: SignInSettings | undefined,
  sub: string,
  lifetimeS: number | undefined,
): void {
  if (
    settings?.people !== undefined &&
    !(sub.startsWith(API_TOKEN_NAME_PREFIX) && sub !== API_TOKEN_NAME_PREFIX)
  ) {
    const reason = `sign-in for people is enabled, so name an API token ${API_TOKEN_NAME_PREFIX}NAME`;
    throw new ColonnadeError('unprocessable', `sub: ${reason}`, { field: 'sub' });
  }
  const maxLifetimeS = getMaxTokenLifetimeS(settings);
  if (maxLifetimeS === undefined || (lifetimeS !== undefined && lifetimeS <= maxLifetimeS)) return;
  const reason = `max_token_days is ${settings?.max_token_days}, so choose a shorter lifetime or omit it`;
  throw new ColonnadeError('unprocessable', `expires_in_s: ${reason}`, { field: 'expires_in_s' });
}
