// Finds the roles of a protection's approvers in the settings and the stored credentials.
import { getRolePermissions, resolveTeamRoles, type SignInSettings } from '@colonnade/contracts';
import type { ApiTokenRecord, ProtectionRecord } from '@colonnade/estate-store';
import { type GrantedRoles, splitRolesByScope } from '@colonnade/identity';
import { isTokenLive } from '../auth/api-token.ts';
import { isRevocation } from '../auth/revocations.ts';
import { createProtectionVisibility } from '../estate/protection-visibility.ts';

type Settings = SignInSettings | undefined;

/** `concernedTeams` are the teams that see the protection, so that their members can approve under it. */
export type WithConcernedTeams<P> = P & { concernedTeams?: ReadonlySet<string> };

export async function withConcernedTeams<P extends Pick<ProtectionRecord, 'collection'>>(
  store: Parameters<typeof createProtectionVisibility>[0],
  protection: P,
  settings: Settings,
): Promise<WithConcernedTeams<P>> {
  const concernedTeams = new Set<string>();
  for (const [team, owned] of Object.entries(settings?.teams ?? {})) {
    const visibility = await createProtectionVisibility(store, [{ ...owned, team, role: 'viewer' }]);
    if (await visibility.canSee(protection)) concernedTeams.add(team);
  }
  return { ...protection, concernedTeams };
}

export function isEstateReader({ roles }: GrantedRoles): boolean {
  return getRolePermissions(roles).has('estate:read');
}

/** Whether someone with these roles can review at least some of a protection's proposals. */
export function canReview({ concernedTeams }: WithConcernedTeams<object>, granted: GrantedRoles): boolean {
  return isEstateReader(granted) || granted.teamRoles?.some(({ team }) => concernedTeams?.has(team)) === true;
}

/** A sign-in that was obtained with an API token has no roles of its own, so it is left out. */
export function listLiveCredentials(tokens: readonly ApiTokenRecord[]): ApiTokenRecord[] {
  return tokens.filter(
    (token) => token.parentId === undefined && !isRevocation(token) && isTokenLive(token, Date.now()),
  );
}

/** Once people sign in, an API token with the same name says nothing about the approver's roles. */
export function listUserRoles(
  name: string,
  tokens: readonly ApiTokenRecord[],
  settings: Settings,
): GrantedRoles[] {
  return listLiveCredentials(tokens).filter(
    ({ sub, identity }) => sub === name && (settings?.people === undefined || identity !== undefined),
  );
}

/** Returns the roles that a group gives, and those of its known members, who may be in other groups too. */
export function listGroupRoles(
  group: string,
  tokens: readonly ApiTokenRecord[],
  settings: Settings,
): GrantedRoles[] {
  const credentials = listLiveCredentials(tokens);
  if (settings?.people === undefined) {
    const teamRoles = resolveTeamRoles(settings?.teams ?? {}, [{ role: 'viewer', team: group }]);
    const members = credentials.filter((token) => token.teamRoles?.some(({ team }) => team === group));
    return teamRoles.length === 0 ? [] : [{ roles: [], scopedRoles: [], teamRoles }, ...members];
  }
  const lines = settings.people.roles.filter((line) => line.group === group);
  const members = credentials.filter(({ groups }) => groups?.includes(group));
  return lines.length === 0 ? [] : [splitRolesByScope(lines), ...members];
}

/**
 * Returns the distinct team roles of a protection's approvers, unless one of them may be able to read the whole estate.
 */
export function findTeamOnlyApprovers(
  { approvers, approverGroups = [] }: Pick<ProtectionRecord, 'approvers' | 'approverGroups'>,
  tokens: readonly ApiTokenRecord[],
  settings: Settings,
) {
  const named = approvers.map((name) => listUserRoles(name, tokens, settings));
  const all = [...named, ...approverGroups.map((group) => listGroupRoles(group, tokens, settings))].flat();
  // The roles of someone who is signed out are unknown.
  const hasUnknown = settings?.people !== undefined && named.some(({ length }) => length === 0);
  if (hasUnknown || all.some(isEstateReader)) return [];
  const grants = all
    .map(({ teamRoles }) => resolveTeamRoles(settings?.teams ?? {}, teamRoles))
    .filter(({ length }) => length > 0);
  return [
    ...new Map(grants.map((teams) => [[...new Set(teams.map(({ team }) => team))].join(), teams])).values(),
  ];
}
