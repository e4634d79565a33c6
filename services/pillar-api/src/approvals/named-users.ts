// Checks the users that a protection names. Only the issuer knows its users, so these are warnings.
import { getRolePermissions, type Permission, type SignInSettings } from '@colonnade/contracts';
import type { ApiTokenRecord, ProtectionRecord } from '@colonnade/estate-store';
import { API_TOKEN_NAME_PREFIX, CI_USER_PREFIX } from '@colonnade/identity';
import { isTokenLive } from '../auth/api-token.ts';
import { isRevocation } from '../auth/revocations.ts';
import { suggestUserName } from '../auth/similar-users.ts';

type NamedUsers = Pick<ProtectionRecord, 'approvers' | 'onCall'>;

export function isProgramName(name: string): boolean {
  return name.startsWith(API_TOKEN_NAME_PREFIX) || name.startsWith(CI_USER_PREFIX);
}

/** Whether the user has credentials, and none of them can read the whole estate as an approver must. */
export function isUnableToReview(
  name: string,
  tokens: readonly ApiTokenRecord[],
  signInSettings: SignInSettings | undefined,
): boolean {
  // Once people sign in, an API token with the same name says nothing about the approver's roles.
  const credentials = listCredentials(name, tokens).filter(
    ({ identity }) => signInSettings?.people === undefined || identity !== undefined,
  );
  const canReview = ({ roles }: ApiTokenRecord) => getRolePermissions(roles).has('estate:read');
  return credentials.length > 0 && !credentials.some(canReview);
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
  const { approvers, onCall } = users;
  const people = signInSettings?.people;
  const warnings: string[] = [];
  for (const name of approvers) {
    if (people !== undefined && isProgramName(name))
      warnings.push(`${name} can't approve, because only people who sign in can`);
    else if (isUnableToReview(name, tokens, signInSettings))
      warnings.push(
        `${name} can't see or approve proposals without a role for the whole estate, such as viewer`,
      );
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
        ? `${name} is a group in sign_in, but a protection names people`
        : `nobody is signed in as ${name}, so the name can't be checked; ${suggestUserName(name, tokens)}`,
    );
  }
  return warnings;
}

/** A sign-in that was obtained with an API token has no roles of its own, so it is left out. */
function listCredentials(name: string, tokens: readonly ApiTokenRecord[]): ApiTokenRecord[] {
  return tokens.filter(
    (token) =>
      token.sub === name &&
      token.parentId === undefined &&
      !isRevocation(token) &&
      isTokenLive(token, Date.now()),
  );
}

function hasAnywhere({ roles, scopedRoles }: ApiTokenRecord, permission: Permission): boolean {
  return getRolePermissions([...roles, ...scopedRoles.map(({ role }) => role)]).has(permission);
}
