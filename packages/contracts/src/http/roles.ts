import type { TgtType } from '../names.ts';

export const ROLES = ['viewer', 'editor', 'secret-reader', 'auditor', 'admin'] as const;
export type Role = (typeof ROLES)[number];

export const PERMISSIONS = [
  'self:read',
  'estate:read',
  'metrics:read',
  'audit:read',
  'pillar:write',
  'pillar:salt-control',
  'pillar:purge-history',
  'secret:reveal',
  'collection:write',
  'collection:assign-owner',
  'minion:write',
  'inventory:send',
  'master:write',
  'service:write',
  'token:read',
  'token:write',
  'key:write',
  'review:write',
  'hook:run',
] as const;
/** Permissions that workloads get through their own identity. No role includes them. */
export const WORKLOAD_PERMISSIONS = [
  'identity:self',
  'identity:pillars',
  'identity:minions',
  'identity:enrol',
  'event:publish',
  'event:receive',
] as const;

export type Permission = (typeof PERMISSIONS)[number] | (typeof WORKLOAD_PERMISSIONS)[number];

const READ_PERMISSIONS = [
  'self:read',
  'estate:read',
  'metrics:read',
] as const satisfies readonly Permission[];

/** Anything not listed is denied. A token with several roles has the permissions of all of them. */
export const ROLE_PERMISSIONS: Readonly<Record<Role, readonly Permission[]>> = {
  viewer: READ_PERMISSIONS,
  editor: [...READ_PERMISSIONS, 'pillar:write', 'collection:write', 'minion:write', 'inventory:send'],
  'secret-reader': [...READ_PERMISSIONS, 'secret:reveal'],
  auditor: [...READ_PERMISSIONS, 'audit:read', 'token:read'],
  admin: PERMISSIONS,
};

const TEAM_READ_PERMISSIONS = ['self:read', 'estate:read'] as const satisfies readonly Permission[];

/** The permissions of a role in a team. Its editors manage its services, but can't send inventories. */
export const TEAM_ROLE_PERMISSIONS: Readonly<
  Record<Exclude<Role, 'auditor' | 'admin'>, readonly Permission[]>
> = {
  viewer: TEAM_READ_PERMISSIONS,
  editor: [...TEAM_READ_PERMISSIONS, 'pillar:write', 'collection:write', 'minion:write', 'service:write'],
  'secret-reader': [...TEAM_READ_PERMISSIONS, 'secret:reveal'],
};

export function getRolePermissions(roles: readonly Role[]): ReadonlySet<Permission> {
  return new Set(roles.flatMap((role) => ROLE_PERMISSIONS[role]));
}

/** Names that Salt itself acts on. Writing them needs `pillar:salt-control`. */
const CONTROL_NAMES: ReadonlySet<string> = new Set([
  'schedule',
  'beacons',
  'mine_functions',
  'mine_interval',
  'minion_blackout',
  'minion_blackout_whitelist',
  'master',
  'proxy',
]);

/** Whether a pillar with this name controls Salt itself (scheduler, beacons, mine, master options) or lets code run. */
export function isSaltControlName(name: string): boolean {
  return CONTROL_NAMES.has(name) || name.startsWith('master_') || name.startsWith('technique/');
}

/**
 * Something that a role's scope can cover. `name` is set for a pillar, but not for a collection, minion or template.
 */
export type ScopeTarget = { tgtType: TgtType; tgtId: string; name?: string };

/**
 * Whether a scoped role covers a target. For a collection, `ancestry` lists the IDs of the collection and its ancestors.
 * A role limited to name prefixes can read, but not write, a target that has no name, since such a target holds no
 * value.
 */
export function isInScope(
  scope: {
    tgt_types?: readonly TgtType[];
    collections?: readonly string[];
    name_prefixes?: readonly string[];
  },
  permission: Permission,
  target: ScopeTarget,
  ancestry: readonly string[],
): boolean {
  const { tgt_types, collections, name_prefixes } = scope;
  if (tgt_types !== undefined && !tgt_types.includes(target.tgtType)) return false;
  if (collections !== undefined && !ancestry.some((id) => collections.includes(id))) return false;
  if (name_prefixes === undefined) return true;
  const { name } = target;
  if (name === undefined) return permission === 'estate:read';
  return name_prefixes.some((prefix) => name.startsWith(prefix));
}
