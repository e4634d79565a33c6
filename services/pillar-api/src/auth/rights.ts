import {
  type BranchLookup,
  ColonnadeError,
  createBranchLookup,
  formatShortList,
  isSaltControlName,
  isServiceMember,
  listScopedRolesWith,
  listTeamGrantsWith,
  may,
  ownsMinion,
  type Permission,
  type Place,
  parseEnv,
  type Rights,
  ROLE_PERMISSIONS,
  type Team,
} from '@colonnade/contracts';
import { memoize } from '@colonnade/merge';
import type { CallerAccess } from './caller-access.ts';
import { locateTask } from './task-places.ts';

/** Lists the roles that have a permission, for use in error messages. */
function formatRolesWith(permission: Permission): string {
  const roles = Object.entries(ROLE_PERMISSIONS).filter(([, permissions]) =>
    permissions.includes(permission),
  );
  return roles.map(([role]) => role).join(', ');
}

/** Explains a refusal to a caller whose roles cover only part of the estate. */
function describeRoleLimits({ scoped, teams }: Rights): string | undefined {
  if (scoped.length > 0) return "the caller's roles are for other targets, collections or names";
  const names = [...new Set(teams.map(({ team }) => team))];
  if (names.length === 0) return undefined;
  return `your roles in the ${names.length === 1 ? 'team' : 'teams'} ${names.join(', ')} don't cover it`;
}

/** Lists the patterns that a minion or a service fails to match. A pillar gets none, because its target may be foreign. */
function describeTeamPatterns(grants: readonly Team[], place: Place): string | undefined {
  const describe = (key: 'minions' | 'services') => {
    const patterns = [...new Set(grants.flatMap((team) => team[key]))];
    return patterns.length === 0
      ? `your team owns no ${key}`
      : `your team's ${key} must match ${patterns.length === 1 ? '' : 'one of '}${formatShortList(patterns, 10)}`;
  };
  if (grants.length === 0) return undefined;
  if ('service' in place) return describe('services');
  if (!('tgtType' in place) || place.tgtType !== 'minion' || place.name !== undefined) return undefined;
  const env = parseEnv(place.pillarenv ?? '');
  return env.kind !== 'minion' || grants.some((team) => ownsMinion(team, env.master, place.tgtId))
    ? undefined
    : describe(isServiceMember(env) ? 'services' : 'minions');
}

/** The refusal of a member who has a permission only within their team. It lists no roles, because they have one. */
export function createBeyondTeamError(
  permission: Permission,
  hint = 'a role in a team does not allow this, so ask an admin',
): ColonnadeError {
  return new ColonnadeError(
    'forbidden',
    `this needs the permission ${permission} for the whole estate: ${hint}`,
    {
      reason: 'needs_right',
      details: { permission, place: 'estate' },
    },
  );
}

/** @throws ColonnadeError `forbidden` unless the caller has the permission for the whole estate */
export function requireEstatePermission(rights: Rights, permission: Permission, hint?: string): void {
  if (!rights.estateWide.has(permission) && listTeamGrantsWith(rights, permission).length > 0)
    throw createBeyondTeamError(permission, hint);
  requirePermission(rights.estateWide, permission, hint);
}

/** @throws ColonnadeError `forbidden` naming the permission and the roles that have it */
export function requirePermission(
  permissions: ReadonlySet<Permission>,
  permission: Permission,
  hint?: string,
): void {
  if (permissions.has(permission)) return;
  const roles = formatRolesWith(permission);
  const advice = roles === '' ? 'no role has it; use the identity token of a workload' : `roles: ${roles}`;
  const details = { permission, place: 'estate' };
  throw new ColonnadeError(
    'forbidden',
    `this needs the permission ${permission} (${advice})${hint ? `: ${hint}` : ''}`,
    {
      reason: 'needs_right',
      details,
    },
  );
}

/**
 * Checks that the caller has a permission on a target. Every route with `scope: 'target'` calls this for the record
 * that it shows or changes. Lists use `createPermissionFilter` instead, which filters out what the caller may not see.
 * @throws ColonnadeError `forbidden`
 */
export async function requirePermissionOn(
  caller: { access: CallerAccess; sub?: string },
  permission: Permission,
  place: Place,
  hint?: string,
): Promise<void> {
  const { access } = caller;
  access.checks.count += 1;
  if (access.estateWide.has(permission)) return;
  const located = await locateTask(caller, place);
  if (may(access, permission, located, await readBranches(access, permission, located))) return;
  const grants = listTeamGrantsWith(access, permission);
  const roles = grants.length > 0 ? '' : ` (roles: ${formatRolesWith(permission)})`;
  const message = `this needs the permission ${permission} here${roles}`;
  const cause = hint ?? describeTeamPatterns(grants, place) ?? describeRoleLimits(access);
  throw new ColonnadeError('forbidden', cause === undefined ? message : `${message}; ${cause}`, {
    reason: 'needs_right',
    details: { permission, place: 'target' },
  });
}

/**
 * Checks a name before its record is read, so that a team can't tell which foreign records exist. Scoped roles get a
 * 404 for a missing record instead.
 * @throws ColonnadeError `forbidden`
 */
export async function requireTeamPermissionOn(
  caller: { access: CallerAccess },
  permission: Permission,
  place: Place,
): Promise<void> {
  const { access } = caller;
  if (access.teams.length > 0 && ('service' in place || listScopedRolesWith(access, permission).length === 0))
    await requirePermissionOn(caller, permission, place);
}

/**
 * Passes if `check` accepts either the caller's scoped roles or its team roles. The two are never combined, so a scope
 * gains nothing from a team, and a team's further limits don't bind a scope.
 * @throws ColonnadeError `forbidden`
 */
export async function authorizeScopesOrTeams<C extends { access: CallerAccess }>(
  caller: C,
  check: (caller: C, isTeam: boolean) => Promise<void>,
): Promise<void> {
  const { access } = caller;
  if (access.teams.length === 0) return await check(caller, false);
  if (await catchForbiddenError(() => check({ ...caller, access: { ...access, teams: [] } }, false)))
    await check(withoutScopes(caller), true);
}

/** Returns the caller as an operation sees them that is open to teams, but not to scoped roles. */
export function withoutScopes<C extends { access: CallerAccess }>(caller: C): C {
  return { ...caller, access: { ...caller.access, scoped: [] } };
}

/** Returns the error of a permission check that fails, instead of throwing it. */
export async function catchForbiddenError(check: () => Promise<void>): Promise<ColonnadeError | undefined> {
  try {
    await check();
    return undefined;
  } catch (error) {
    if (error instanceof ColonnadeError && error.code === 'forbidden') return error;
    throw error;
  }
}

/** @throws ColonnadeError `forbidden` unless the caller may send this minion's inventory */
export async function requireInventorySender(
  { access }: { access: CallerAccess },
  master: string,
  id: string,
): Promise<void> {
  if (access.inventoriesOf === undefined)
    return await requirePermissionOn({ access }, 'inventory:send', { tgtType: 'minion', tgtId: id });
  access.checks.count += 1;
  if (access.inventoriesOf !== master) throw createInventoryOnlyError(access.inventoriesOf);
}

export function createInventoryOnlyError(master: string): ColonnadeError {
  return new ColonnadeError('forbidden', `this token can only send the inventories of ${master}`, {
    reason: 'only_inventories',
  });
}

/**
 * Whether the caller has a permission on a pillar name for every target. If `name` is omitted, the permission must
 * cover all names.
 */
export function hasPermissionEverywhere(
  { access }: { access: CallerAccess },
  permission: Permission,
  name?: string,
): boolean {
  if (access.estateWide.has(permission)) return true;
  return listScopedRolesWith(access, permission).some(
    ({ tgt_types, collections, name_prefixes }) =>
      tgt_types === undefined &&
      collections === undefined &&
      (name_prefixes === undefined || name_prefixes.some((prefix) => name?.startsWith(prefix) === true)),
  );
}

const indexParents = memoize(
  (collections: readonly { id: string; parentId: string | undefined }[]) =>
    new Map(collections.map(({ id, parentId }) => [id, parentId])),
);

/**
 * Returns a list filter that accepts the targets on which the caller has the permission, based on the current
 * collection tree. Pass a task or its pillar through `locateTask` first.
 */
export async function createPermissionFilter(
  { access }: { access: CallerAccess },
  permission: Permission,
): Promise<(place: Place) => boolean> {
  access.checks.count += 1;
  if (access.estateWide.has(permission)) return () => true;
  const collections = dependsOnTree(access, permission) ? await access.tree.listCollections() : [];
  const getBranch = createBranchLookup(indexParents(collections));
  return (place) => may(access, permission, place, getBranch);
}

function dependsOnTree(access: CallerAccess, permission: Permission): boolean {
  return (
    listTeamGrantsWith(access, permission).length > 0 ||
    listScopedRolesWith(access, permission).some(({ collections }) => collections !== undefined)
  );
}

/** Reads only the branches that `may` needs for one place, because the whole tree can be large. */
async function readBranches(
  access: CallerAccess,
  permission: Permission,
  place: Place,
): Promise<BranchLookup> {
  const parents = new Map<string, string | undefined>();
  if ('tgtType' in place && dependsOnTree(access, permission)) {
    const ids = [...(place.targets?.collections ?? [])];
    if (place.tgtType === 'collection' && place.branch === undefined) ids.push(place.tgtId);
    if (place.tgtType === 'collection' && permission === 'estate:read')
      ids.push(...access.teams.flatMap(({ collections, uses }) => [...collections, ...uses]));
    for (const id of ids) {
      if (parents.has(id)) continue;
      for (const { id: branchId, parentId } of await access.tree.getBranch(id))
        parents.set(branchId, parentId);
    }
  }
  return createBranchLookup(parents);
}

/**
 * Requires an extra permission for pillar names that control Salt itself.
 * @throws ColonnadeError `forbidden`
 */
export function requireSaltControlNamePermission(
  { permissions }: { permissions: ReadonlySet<Permission> },
  name: string,
): void {
  if (isSaltControlName(name)) requirePermission(permissions, 'pillar:salt-control');
}
