// What the user's roles cover, so that the console offers only that. The API still decides.
import type { Permission } from '@colonnade/contracts';
import { parseEnv } from '@colonnade/contracts/pillarenv';
import { isInScope, isSaltControlName, permissionsOf, type ScopeTarget } from '@colonnade/contracts/roles';
import { signal } from '@preact/signals';
import { call, type Item, user } from './client.ts';
import { PAGE_ROWS, readPages, useLoad } from './load.ts';

/** These need a grant for crypto-kms, which a bearer token of the issuer cannot make. */
const NEED_OWN_TOKEN: readonly Permission[] = ['secret:reveal', 'token:write'];
/** No collection or minion has this id, so only a role for all of them covers it. */
const ANY_ID = '';

/** The parent of each collection that a role for some collections shows. */
const parents = signal<ReadonlyMap<string, string | null>>(new Map());

/** The collections that the user's scoped roles name. */
export function ownCollections(): string[] {
  return user.value?.scoped_roles.flatMap(({ collections }) => collections ?? []) ?? [];
}

/** Reads the collections that the user may see. Rights follow that tree from then on. @throws ApiError */
export async function readCollections(signal: AbortSignal): Promise<Item<'GET /collections'>[]> {
  const all = await readPages((cursor) =>
    call('GET /collections', { query: { cursor, limit: PAGE_ROWS }, signal }),
  );
  parents.value = new Map(all.map(({ id, parent_id }) => [id, parent_id]));
  return all;
}

/** Keeps the tree that `mayOn` needs. It asks only for a user whose roles name collections. */
export function useRoleTree(): void {
  useLoad((signal) => (ownCollections().length > 0 ? readCollections(signal) : undefined), []);
}

/** Whether the user has a permission for the whole estate. */
export function mayEverywhere(permission: Permission): boolean {
  return isUsable(permission) && permissionsOf(user.value?.roles ?? []).has(permission);
}

/** Whether the user has a permission on a pillar, or without a name on its collection, minion or scope. */
export function mayOn(
  permission: Permission,
  { pillarenv, name }: { pillarenv: string; name?: string },
): boolean {
  const steersSalt = permission === 'pillar:write' && name !== undefined && isSaltControlName(name);
  if (steersSalt && !mayEverywhere('pillar:salt-control')) return false;
  return mayOnTarget(permission, { ...targetOfScope(pillarenv), name });
}

/** Whether the user has a permission on a collection, or without an id on every collection. */
export function mayOnCollection(permission: Permission, id = ANY_ID): boolean {
  return mayOnTarget(permission, { tgtType: 'collection', tgtId: id });
}

/** Whether the user has a permission on minions. A role covers all minions or none. */
export function mayOnMinions(permission: Permission): boolean {
  return mayOnTarget(permission, { tgtType: 'minion', tgtId: ANY_ID });
}

/** Whether the user may write a pillar of some name in a scope. */
export function mayWriteIn(pillarenv: string): boolean {
  const prefixes = user.value?.scoped_roles.flatMap(({ name_prefixes }) => name_prefixes ?? []) ?? [];
  return ['', ...prefixes].some((name) => mayOn('pillar:write', { pillarenv, name }));
}

function mayOnTarget(permission: Permission, target: ScopeTarget): boolean {
  if (!isUsable(permission)) return false;
  if (mayEverywhere(permission)) return true;
  const branch = target.tgtType === 'collection' ? branchOf(target.tgtId) : [];
  return (user.value?.scoped_roles ?? []).some(
    (scope) => permissionsOf([scope.role]).has(permission) && isInScope(scope, permission, target, branch),
  );
}

function isUsable(permission: Permission): boolean {
  return user.value?.token_id !== null || !NEED_OWN_TOKEN.includes(permission);
}

function targetOfScope(pillarenv: string): ScopeTarget {
  const env = parseEnv(pillarenv);
  if (env.kind === 'collection') return { tgtType: env.kind, tgtId: env.collectionId };
  if (env.kind === 'minion') return { tgtType: env.kind, tgtId: env.minionId };
  if (env.kind === 'task') return { tgtType: env.kind, tgtId: env.taskId };
  if (env.kind === 'task_tpl') return { tgtType: env.kind, tgtId: env.templateId };
  return { tgtType: 'root', tgtId: 'root' };
}

function branchOf(id: string): string[] {
  const parent = parents.value.get(id);
  return [id, ...(parent ? branchOf(parent) : [])];
}
