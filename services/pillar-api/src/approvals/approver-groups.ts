// If people sign in, an approver group is one of the issuer's groups. Otherwise it is a team, and its members are the
// tokens that have a role in it. The two never mix, because a team may have more members than a group of the same name.
import { ColonnadeError, resolveTeamRoles, type SignInSettings } from '@colonnade/contracts';
import type { ProtectionRecord } from '@colonnade/estate-store';
import type { GrantedRoles } from '@colonnade/identity';
import type { Principal } from '../auth/authenticate.ts';
import { isFromIssuer, resolvePerson } from '../auth/person.ts';
import type { Estate } from '../estate/estate.ts';
import { isInApproverGroup, type Person, type PersonWithGroups } from './people.ts';

type Settings = SignInSettings | undefined;

/** @param current what the person's credential, or a newer sign-in of theirs, says now */
export function withApproverGroups(
  person: Person,
  current: Pick<GrantedRoles, 'groups' | 'teamRoles'>,
  settings: Settings,
): PersonWithGroups {
  const groups = [...new Set(listGroups(person, current, settings))];
  return { ...person, groups: groups.length === 0 ? undefined : groups };
}

function listGroups(
  { tokens: [ownToken], identity }: Person,
  { groups = [], teamRoles }: Pick<GrantedRoles, 'groups' | 'teamRoles'>,
  settings: Settings,
): string[] {
  const isSignIn = isFromIssuer(ownToken) && ownToken.id !== '';
  if (settings?.people === undefined)
    return isSignIn ? [] : resolveTeamRoles(settings?.teams ?? {}, teamRoles).map(({ team }) => team);
  const known = listKnownGroups(settings);
  return isSignIn && identity?.kind === 'person' ? groups.filter((group) => known.includes(group)) : [];
}

export async function resolvePersonWithGroups(
  store: Estate['store'],
  principal: Principal,
  settings: Settings,
): Promise<PersonWithGroups> {
  const person = await resolvePerson(store, principal);
  return withApproverGroups(person, { ...person.held, teamRoles: principal.access.teams }, settings);
}

/** Returns the caller's groups that some protection takes approvals from, or undefined if there are none. */
export async function findCallerApproverGroups(
  store: Estate['store'],
  principal: Principal,
  settings: Settings,
): Promise<string[] | undefined> {
  if (principal.identity?.kind !== 'person' && principal.access.teams.length === 0) return undefined;
  const person = await resolvePersonWithGroups(store, principal, settings);
  const protections = await store.listProtections();
  const groups = person.groups?.filter((group) =>
    protections.some((protection) => isInApproverGroup(protection, { ...person, groups: [group] })),
  );
  return groups?.length ? groups : undefined;
}

/**
 * Catches misspelled groups, because nobody would be able to approve the correction.
 * @throws ColonnadeError `unprocessable`
 */
export function requireKnownGroups(
  { approverGroups = [] }: Pick<ProtectionRecord, 'approverGroups'>,
  settings: Settings,
): void {
  const known = listKnownGroups(settings);
  const unknown = approverGroups.find((group) => !known.includes(group));
  if (unknown === undefined) return;
  const problem =
    settings?.people === undefined
      ? `there is no team ${unknown} in sign_in.teams, and without sign-in for people, only a team can be a group`
      : `no role line in sign_in.people.roles has the group ${unknown}`;
  const advice = known.length === 0 ? 'Name the approvers instead' : `Choose from: ${known.join(', ')}`;
  throw new ColonnadeError('unprocessable', `approver_groups: ${problem}. ${advice}`, {
    field: 'approver_groups',
  });
}

function listKnownGroups(settings: Settings): string[] {
  const names = settings?.people?.roles.map(({ group }) => group) ?? Object.keys(settings?.teams ?? {});
  return [...new Set(names)].sort();
}
