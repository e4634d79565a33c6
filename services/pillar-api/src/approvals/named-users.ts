// Checks the users that a protection names. Only the issuer knows its users, so these are warnings.
import { getRolePermissions, type Permission, type SignInSettings } from '@colonnade/contracts';
import type { ApiTokenRecord, ProtectionRecord } from '@colonnade/estate-store';
import { API_TOKEN_NAME_PREFIX, CI_USER_PREFIX } from '@colonnade/identity';
import { suggestUserName } from '../auth/similar-users.ts';
import {
  canReview,
  listGroupRoles,
  listLiveCredentials,
  listUserRoles,
  type WithConcernedTeams,
} from './approver-roles.ts';

type NamedUsers = WithConcernedTeams<Pick<ProtectionRecord, 'approvers' | 'approverGroups' | 'onCall'>>;

export function isProgramName(name: string): boolean {
  return name.startsWith(API_TOKEN_NAME_PREFIX) || name.startsWith(CI_USER_PREFIX);
}

/** Whether the user has credentials, and none of them can read what an approver must. */
export function isUnableToReview(
  protection: WithConcernedTeams<object>,
  name: string,
  tokens: readonly ApiTokenRecord[],
  signInSettings: SignInSettings | undefined,
): boolean {
  const credentials = listUserRoles(name, tokens, signInSettings);
  return credentials.length > 0 && !credentials.some((granted) => canReview(protection, granted));
}

/** Lists the people who are named but not signed in. Without sign-in, the protection's notes say who has no token. */
export function listAbsentUsers(
  { approvers, onCall }: NamedUsers,
  tokens: readonly ApiTokenRecord[],
  signInSettings: SignInSettings | undefined,
): string[] {
  if (signInSettings?.people === undefined) return [];
  return [...new Set([...approvers, ...onCall])].filter(
    (name) => !isProgramName(name) && listCredentials(name, tokens).length === 0,
  );
}

/** @param knownUsers people who are known to exist, although they may be signed out */
export function checkNamedUsers(
  users: NamedUsers,
  tokens: readonly ApiTokenRecord[],
  signInSettings: SignInSettings | undefined,
  knownUsers: ReadonlySet<string> = new Set(),
): string[] {
  const { approvers, approverGroups = [], onCall } = users;
  const people = signInSettings?.people;
  const role =
    signInSettings?.teams === undefined
      ? 'a role for the whole estate, such as viewer'
      : 'a role in the team that owns these minions, or for the whole estate';
  const warnings: string[] = [];
  for (const name of approvers) {
    if (people !== undefined && isProgramName(name))
      warnings.push(`${name} can't approve, because only people who sign in can`);
    else if (isUnableToReview(users, name, tokens, signInSettings))
      warnings.push(`${name} can't see or approve proposals without ${role}`);
  }
  for (const group of approverGroups) {
    if (!listGroupRoles(group, tokens, signInSettings).some((granted) => canReview(users, granted)))
      warnings.push(`the group ${group} can't see or approve proposals without ${role}`);
  }
  for (const name of onCall) {
    const credentials = listCredentials(name, tokens);
    if (credentials.length > 0 && !credentials.some((token) => hasAnywhere(token, 'pillar:write')))
      warnings.push(`${name} is on call, but can't write in an emergency without a role such as editor`);
  }
  for (const name of listAbsentUsers(users, tokens, signInSettings)) {
    if (knownUsers.has(name)) continue;
    warnings.push(
      people?.roles.some(({ group }) => group === name)
        ? `${name} is a group in sign_in, but a protection names people; to let its members approve, use --approver-group`
        : `nobody is signed in as ${name}, so the name can't be checked; ${suggestUserName(name, tokens)}`,
    );
  }
  return warnings;
}

function listCredentials(name: string, tokens: readonly ApiTokenRecord[]): ApiTokenRecord[] {
  return listLiveCredentials(tokens).filter(({ sub }) => sub === name);
}

function hasAnywhere(
  { roles, scopedRoles, teamRoles = [] }: ApiTokenRecord,
  permission: Permission,
): boolean {
  return getRolePermissions([...roles, ...[...scopedRoles, ...teamRoles].map(({ role }) => role)]).has(
    permission,
  );
}
