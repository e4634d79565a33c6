// What the user's roles cover, so that the console offers only that. The API still decides.
import type { Permission } from '@colonnade/contracts';
import { parseEnv } from '@colonnade/contracts/pillarenv';
import { isInScope, permissionsOf, type ScopeTarget } from '@colonnade/contracts/roles';
import { signal } from '@preact/signals';
import { call, user } from './client.ts';
import { PAGE_ROWS, readPages, useLoad } from './load.ts';

/** The parent of each collection that a role for some collections shows. */
const parents = signal<ReadonlyMap<string, string | null>>(new Map());

/** Keeps the tree that `mayOn` needs. It asks only for a user whose roles name collections. */
export function useRoleTree(): void {
  useLoad(async (signal) => {
    if (!user.value?.scoped_roles.some(({ collections }) => collections !== undefined)) return;
    const all = await readPages((cursor) =>
      call('GET /collections', { query: { cursor, limit: PAGE_ROWS }, signal }),
    );
    parents.value = new Map(all.map(({ id, parent_id }) => [id, parent_id]));
  }, []);
}

/** Whether the user has a permission for the whole estate. */
export function mayEverywhere(permission: Permission): boolean {
  return permissionsOf(user.value?.roles ?? []).has(permission);
}

/** Whether the user has a permission on a pillar, or without a name on its collection, minion or scope. */
export function mayOn(
  permission: Permission,
  { pillarenv, name }: { pillarenv: string; name?: string },
): boolean {
  if (mayEverywhere(permission)) return true;
  const target = { ...targetOfScope(pillarenv), name };
  const branch = target.tgtType === 'collection' ? branchOf(target.tgtId) : [];
  return (user.value?.scoped_roles ?? []).some(
    (scope) => permissionsOf([scope.role]).has(permission) && isInScope(scope, permission, target, branch),
  );
}

/** Whether the user may write a pillar of some name in a scope. */
export function mayWriteIn(pillarenv: string): boolean {
  const prefixes = user.value?.scoped_roles.flatMap(({ name_prefixes }) => name_prefixes ?? []) ?? [];
  return ['', ...prefixes].some((name) => mayOn('pillar:write', { pillarenv, name }));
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
