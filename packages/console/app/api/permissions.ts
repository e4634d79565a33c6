// Works out what the user's roles cover, so that the console offers only those actions. The API still enforces
// permissions.
import type { Permission } from '@colonnade/contracts';
import { parseEnv } from '@colonnade/contracts/pillarenv';
import {
  getRolePermissions,
  isInScope,
  isSaltControlName,
  type ScopeTarget,
} from '@colonnade/contracts/roles';
import { signal } from '@preact/signals';
import { callApi, type ListItem, user } from './client.ts';
import { PAGE_SIZE, readPages, useLoad } from './load.ts';

/** These permissions require a grant for crypto-kms, which cannot be derived from an issuer's bearer token. */
const API_TOKEN_ONLY_PERMISSIONS: readonly Permission[] = ['secret:reveal', 'token:write'];
/** No collection or minion has this ID, so it matches only roles that cover all of them. */
const ANY_ID = '';

/**
 * Maps each collection that the user can see to its parent, for checking roles that are limited to some collections.
 */
const parentByCollection = signal<ReadonlyMap<string, string | null>>(new Map());

/** The collections that the user's scoped roles name. */
export function listRoleCollections(): string[] {
  return [...new Set(user.value?.scoped_roles.flatMap(({ collections }) => collections ?? []))];
}

/**
 * Reads the collections that the user may see, and updates the tree used for permission checks.
 * @throws ApiError
 */
export async function readCollections(signal: AbortSignal): Promise<ListItem<'GET /collections'>[]> {
  const collections = await readPages((cursor) =>
    callApi('GET /collections', { query: { cursor, limit: PAGE_SIZE }, signal }),
  );
  parentByCollection.value = new Map(collections.map(({ id, parent_id }) => [id, parent_id]));
  return collections;
}

/** Loads the collection tree that `hasPermissionOn` needs, but only if the user's roles name collections. */
export function useCollectionTreeForPermissions(): void {
  useLoad((signal) => (listRoleCollections().length > 0 ? readCollections(signal) : undefined), []);
}

/** Whether the user has a permission for the whole estate. */
export function hasGlobalPermission(permission: Permission): boolean {
  return isUsable(permission) && getRolePermissions(user.value?.roles ?? []).has(permission);
}

/** Whether the user has a permission on a pillar or, if no name is given, on the collection, minion or scope itself. */
export function hasPermissionOn(
  permission: Permission,
  { pillarenv, name }: { pillarenv: string; name?: string },
): boolean {
  const controlsSalt = permission === 'pillar:write' && name !== undefined && isSaltControlName(name);
  if (controlsSalt && !hasGlobalPermission('pillar:salt-control')) return false;
  return hasTargetPermission(permission, { ...toScopeTarget(pillarenv), name });
}

/** Whether the user has a permission on a collection or, if no ID is given, on every collection. */
export function hasCollectionPermission(permission: Permission, id = ANY_ID): boolean {
  return hasTargetPermission(permission, { tgtType: 'collection', tgtId: id });
}

/** Whether the user has a permission on minions. A role covers all minions or none. */
export function hasMinionPermission(permission: Permission): boolean {
  return hasTargetPermission(permission, { tgtType: 'minion', tgtId: ANY_ID });
}

/** Whether the user may write at least one pillar name in a scope. */
export function canWriteInScope(pillarenv: string): boolean {
  const prefixes = user.value?.scoped_roles.flatMap(({ name_prefixes }) => name_prefixes ?? []) ?? [];
  return ['', ...prefixes].some((name) => hasPermissionOn('pillar:write', { pillarenv, name }));
}

function hasTargetPermission(permission: Permission, target: ScopeTarget): boolean {
  if (!isUsable(permission)) return false;
  if (hasGlobalPermission(permission)) return true;
  const ancestry = target.tgtType === 'collection' ? getCollectionAncestry(target.tgtId) : [];
  return (user.value?.scoped_roles ?? []).some(
    (scope) =>
      getRolePermissions([scope.role]).has(permission) && isInScope(scope, permission, target, ancestry),
  );
}

function isUsable(permission: Permission): boolean {
  return user.value?.token_id !== null || !API_TOKEN_ONLY_PERMISSIONS.includes(permission);
}

function toScopeTarget(pillarenv: string): ScopeTarget {
  const env = parseEnv(pillarenv);
  if (env.kind === 'collection') return { tgtType: env.kind, tgtId: env.collectionId };
  if (env.kind === 'minion') return { tgtType: env.kind, tgtId: env.minionId };
  if (env.kind === 'task') return { tgtType: env.kind, tgtId: env.taskId };
  if (env.kind === 'task_tpl') return { tgtType: env.kind, tgtId: env.templateId };
  return { tgtType: 'root', tgtId: 'root' };
}

/** Returns the IDs of a collection and its ancestors, as far as `readCollections` has seen them. */
export function getCollectionAncestry(id: string): string[] {
  const parent = parentByCollection.value.get(id);
  return [id, ...(parent ? getCollectionAncestry(parent) : [])];
}
