import {
  ColonnadeError,
  getRolePermissions,
  isInScope,
  isSaltControlName,
  type Permission,
  ROLE_PERMISSIONS,
  type ScopedRole,
  type ScopeTarget,
} from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';

/** Lists the roles that have a permission, for use in error messages. */
function formatRolesWith(permission: Permission): string {
  const roles = Object.entries(ROLE_PERMISSIONS).filter(([, permissions]) =>
    permissions.includes(permission),
  );
  return roles.map(([role]) => role).join(', ');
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
 * Scoped roles. Access is denied by default: a target is in a scope only if it matches all of the scope's fields.
 * Resources without a target (masters, tokens, a minion's merged pillar) are never in a scope.
 */

/**
 * A request's permissions, and a count of the checks that its handler has made. See `assertScopeChecked` in
 * http/route.ts.
 */
export type CallerAccess = {
  /** The permissions that apply to the whole estate. */
  estateWide: ReadonlySet<Permission>;
  scoped: readonly ScopedRole[];
  /** Set if the caller can only send the inventories of this master's minions. */
  inventoriesOf?: string | undefined;
  /** The number of scope checks made during this request. */
  checks: { count: number };
  tree: Tree;
};

type Tree = Pick<EstateStore, 'getBranch' | 'listCollections'>;

/** For a target from the past, `branch` replaces its position in today's tree. See `createPastTargetLocator`. */
export type TargetWithAncestry = ScopeTarget & { branch?: readonly string[] };

/**
 * Checks that the caller has a permission on a target. Every route with `scope: 'target'` calls this for the record
 * that it shows or changes. Lists use `createPermissionFilter` instead, which filters out what the caller may not see.
 * @throws ColonnadeError `forbidden`
 */
export async function requirePermissionOn(
  { access }: { access: CallerAccess },
  permission: Permission,
  target: TargetWithAncestry,
  hint = access.scoped.length === 0
    ? undefined
    : "the caller's roles are for other targets, collections or names",
): Promise<void> {
  access.checks.count += 1;
  if (access.estateWide.has(permission)) return;
  const roles = listScopedRolesWith(access, permission);
  if (roles.length > 0) {
    const branch =
      target.branch ??
      listBranchIds(target, needsBranch(roles, target) ? await access.tree.getBranch(target.tgtId) : []);
    if (roles.some((role) => isInScope(role, permission, target, branch))) return;
  }
  const message = `this needs the permission ${permission} here (roles: ${formatRolesWith(permission)})`;
  throw new ColonnadeError('forbidden', hint === undefined ? message : `${message}; ${hint}`, {
    reason: 'needs_right',
    details: { permission, place: 'target' },
  });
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

/**
 * Returns a list filter that accepts the targets on which the caller has the permission, based on the current
 * collection tree.
 */
export async function createPermissionFilter(
  { access }: { access: CallerAccess },
  permission: Permission,
): Promise<(target: TargetWithAncestry) => boolean> {
  access.checks.count += 1;
  if (access.estateWide.has(permission)) return () => true;
  const roles = listScopedRolesWith(access, permission);
  if (roles.length === 0) return () => false;
  const getBranch = roles.some(({ collections }) => collections !== undefined)
    ? await readTree(access.tree)
    : () => [];
  return (target) => {
    const branch = target.tgtType === 'collection' ? (target.branch ?? getBranch(target.tgtId)) : [];
    return roles.some((role) => isInScope(role, permission, target, branch));
  };
}

function listScopedRolesWith({ scoped }: CallerAccess, permission: Permission): readonly ScopedRole[] {
  return scoped.filter(({ role }) => getRolePermissions([role]).has(permission));
}

function needsBranch(roles: readonly ScopedRole[], { tgtType }: ScopeTarget): boolean {
  return tgtType === 'collection' && roles.some(({ collections }) => collections !== undefined);
}

/** Returns the collection IDs to match against a scope. A scope can name a collection that does not exist yet. */
function listBranchIds(
  { tgtType, tgtId }: ScopeTarget,
  branch: readonly { id: string }[],
): readonly string[] {
  if (tgtType !== 'collection') return [];
  return branch.length === 0 ? [tgtId] : branch.map(({ id }) => id);
}

async function readTree(store: Tree): Promise<(id: string) => readonly string[]> {
  const parents = new Map((await store.listCollections()).map(({ id, parentId }) => [id, parentId]));
  return (id) => {
    const branch: string[] = [];
    for (let currentId: string | undefined = id; currentId !== undefined && branch.length <= parents.size; ) {
      branch.push(currentId);
      currentId = parents.get(currentId);
    }
    return branch;
  };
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
