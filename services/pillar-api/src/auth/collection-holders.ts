// The settings don't say how old a role is, so the deletion of a collection records whose roles named it. The store
// keeps these strings, so their form must never change.
import type { GroupRole, Role, SignInSettings } from '@colonnade/contracts';
import { CI_USER_PREFIX } from '@colonnade/identity';

export const formatTeamHolder = (team: string): string => `team:${team}`;
export const formatGroupHolder = (role: Role, group: string): string => `group:${role}:${group}`;
export const formatJobHolder = (role: Role, sub: string): string => `job:${role}:${sub}`;

/** Lists the teams that own a collection by its ID, and the roles of groups and CI jobs whose scopes name it. */
export function listCollectionHolders(
  id: string,
  settings: SignInSettings | undefined,
  bearerRoles: readonly GroupRole[] = [],
): string[] {
  const namesId = ({ collections }: { collections?: readonly string[] | undefined }) =>
    collections?.includes(id) === true;
  return [
    ...Object.entries(settings?.teams ?? {}).flatMap(([name, team]) =>
      namesId(team) ? formatTeamHolder(name) : [],
    ),
    ...[...(settings?.people?.roles ?? []), ...bearerRoles]
      .filter(namesId)
      .map(({ role, group }) => formatGroupHolder(role, group)),
    ...(settings?.ci ?? []).flatMap(({ name, roles }) =>
      roles.filter(namesId).map(({ role }) => formatJobHolder(role, CI_USER_PREFIX + name)),
    ),
  ];
}
