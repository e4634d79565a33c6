// Roles are fixed at sign-in, so a later sign-in is the only sign that the issuer has taken some away.
import {
  getRolePermissions,
  type Role,
  type ScopedRole,
  type SignInIdentity,
  TEAM_ROLE_PERMISSIONS,
  type TeamRole,
} from '@colonnade/contracts';
import type { GrantedRoles } from '@colonnade/identity';
import { expireToken, isTokenLive } from '../auth/api-token.ts';
import { isSameIdentity } from '../auth/person.ts';
import type { Estate } from '../estate/estate.ts';

const SCOPE_FIELDS = ['tgt_types', 'collections', 'name_prefixes'] as const;

/**
 * Ends the person's sign-ins that have a right or an approver group which `current` lacks. crypto-kms keeps its entries
 * until they expire, because only their holder or an admin can remove them.
 * @throws ColonnadeError if the store fails
 */
export async function endWiderSignIns(
  { store, write }: Pick<Estate, 'store' | 'write'>,
  identity: SignInIdentity,
  current: GrantedRoles,
): Promise<void> {
  const signIns = (await store.listTokens()).filter(
    (token) => isSameIdentity(token.identity, identity) && isTokenLive(token, Date.now()),
  );
  const leftGroups = new Set(signIns.flatMap(({ groups = [] }) => groups)).difference(
    new Set(current.groups),
  );
  const protections = leftGroups.size === 0 ? [] : await store.listProtections();
  const leftApproverGroups = leftGroups.intersection(
    new Set(protections.flatMap(({ approverGroups = [] }) => approverGroups)),
  );
  const wider = signIns.filter(
    (token) => !hasAllRights(current, token) || token.groups?.some((group) => leftApproverGroups.has(group)),
  );
  const [first] = wider;
  if (first === undefined) return;
  const mutations = wider.map(
    (token) => ({ kind: 'token.put', expect: undefined, record: expireToken(token) }) as const,
  );
  await write({ by: first.sub, mutations, events: [] });
}

export function hasAllRights(current: GrantedRoles, previous: GrantedRoles): boolean {
  const hasRole = (role: Role, others: readonly Role[] = []) =>
    getRolePermissions([role]).isSubsetOf(getRolePermissions([...current.roles, ...others]));
  const listRolesIn = (scope: ScopedRole) =>
    current.scopedRoles.filter((other) => containsScope(other, scope)).map(({ role }) => role);
  const hasTeamRole = ({ role, team }: TeamRole) => {
    const inTeam = (current.teamRoles ?? []).filter((other) => other.team === team);
    const held = new Set([
      ...getRolePermissions(current.roles),
      ...inTeam.flatMap((other) => TEAM_ROLE_PERMISSIONS[other.role]),
    ]);
    return TEAM_ROLE_PERMISSIONS[role].every((permission) => held.has(permission));
  };
  return (
    (previous.teamRoles ?? []).every(hasTeamRole) &&
    previous.roles.every((role) => hasRole(role)) &&
    previous.scopedRoles.every((scope) => hasRole(scope.role, listRolesIn(scope)))
  );
}

function containsScope(outer: ScopedRole, inner: ScopedRole): boolean {
  return SCOPE_FIELDS.every((field) => {
    const allowed: readonly string[] | undefined = outer[field];
    return allowed === undefined || inner[field]?.every((entry) => allowed.includes(entry));
  });
}
