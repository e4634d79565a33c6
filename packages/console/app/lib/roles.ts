import type { Role, ScopedRole, TeamRole } from '@colonnade/contracts';
import { formatName } from '@colonnade/value/json';
import { TARGET_LABELS } from './scopes.ts';

type RoleHolder = {
  roles: readonly Role[];
  scoped_roles: readonly ScopedRole[];
  team_roles?: readonly TeamRole[] | undefined;
  inventories_of?: string | undefined;
};

/** Describes roles, for example as `viewer; editor for web, limited to pillars that begin with app_`. */
export function formatRoles({
  roles,
  scoped_roles,
  team_roles = [],
  inventories_of: master,
}: RoleHolder): string {
  if (master !== undefined) return `inventories of ${master}`;
  return [...roles, ...scoped_roles.map(describeScopedRole), ...describeTeamRoles(team_roles)].join('; ');
}

function describeTeamRoles(teamRoles: readonly TeamRole[]): string[] {
  return [...Map.groupBy(teamRoles, ({ team }) => team)].map(
    ([team, held]) => `${new Intl.ListFormat('en').format(held.map(({ role }) => role))} in the team ${team}`,
  );
}

function describeScopedRole({ role, tgt_types, collections, name_prefixes }: ScopedRole): string {
  const limits = [
    tgt_types?.map((type) => TARGET_LABELS[type]).join(', '),
    collections?.map(formatName).join(', '),
    name_prefixes && `pillars that begin with ${name_prefixes.map(formatName).join(' or ')}`,
  ];
  return `${role} for ${limits.filter(Boolean).join(', limited to ')}`;
}
