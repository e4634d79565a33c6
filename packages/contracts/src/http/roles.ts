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
  'master:write',
  'service:write',
  'token:read',
  'token:write',
  'key:write',
  'review:write',
  'hook:run',
] as const;
/** What only workloads may, by their own identity; no role has any of these. */
export const WORKLOAD_PERMISSIONS = [
  'identity:self',
  'identity:pillars',
  'identity:minions',
  'identity:enrol',
  'event:publish',
  'event:receive',
] as const;

export type Permission = (typeof PERMISSIONS)[number] | (typeof WORKLOAD_PERMISSIONS)[number];

const READ = ['self:read', 'estate:read', 'metrics:read'] as const satisfies readonly Permission[];

/** What each role may do; what is not listed is denied. Roles of one token add up. */
export const ROLE_PERMISSIONS: Readonly<Record<Role, readonly Permission[]>> = {
  viewer: READ,
  editor: [...READ, 'pillar:write', 'collection:write', 'minion:write'],
  'secret-reader': [...READ, 'secret:reveal'],
  auditor: [...READ, 'audit:read', 'token:read'],
  admin: PERMISSIONS,
};

/** What all of these roles together allow. */
export function permissionsOf(roles: readonly Role[]): ReadonlySet<Permission> {
  return new Set(roles.flatMap((role) => ROLE_PERMISSIONS[role]));
}
