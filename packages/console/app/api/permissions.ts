// Works out what the user's roles cover, so that the console offers only those actions. It asks the same `may` as the
// API, which still enforces permissions.
import type { OperationName, Permission, Team } from '@colonnade/contracts';
import {
  createBranchLookup,
  listScopedRolesWith,
  listTeamGrantsWith,
  may,
  type Place,
  type Rights,
  resolveTeamRoles,
} from '@colonnade/contracts/may';
import { minionEnv } from '@colonnade/contracts/pillarenv';
import type { TaskTargets } from '@colonnade/contracts/records';
import { getRolePermissions, isSaltControlName } from '@colonnade/contracts/roles';
import { computed, signal } from '@preact/signals';
import { toScopeTarget } from '../lib/scopes.ts';
import { type ApiResponse, callApi, type ListItem, user } from './client.ts';
import { PAGE_SIZE, readPages, useLoad } from './load.ts';
import { getOperationAccess } from './operation-traits.ts';

/** These permissions require a grant for crypto-kms, which cannot be derived from an issuer's bearer token. */
const API_TOKEN_ONLY_PERMISSIONS: readonly Permission[] = ['secret:reveal', 'token:write'];
/** No collection or minion has this ID, so it matches only roles that cover all of them. */
const ANY_ID = '';

const rights = computed(
  (): Rights => ({
    estateWide: getRolePermissions(user.value?.roles ?? []),
    scoped: user.value?.scoped_roles ?? [],
    teams: resolveTeamRoles(user.value?.teams ?? {}, user.value?.team_roles),
  }),
);

/** Maps each collection that the user can see to its parent, for checking roles that cover only some collections. */
const parentByCollection = signal<ReadonlyMap<string, string | undefined>>(new Map());
/** The targets of the tasks that have been read. They decide which team owns a task. */
const targetsByTask = signal<ReadonlyMap<string, TaskTargets>>(new Map());

/** The teams in which the user has a role. */
export function listTeams(): (Team & { name: string })[] {
  return Object.entries(user.value?.teams ?? {}).map(([name, team]) => ({ ...team, name }));
}

export function isTeamMember(): boolean {
  return rights.value.teams.length > 0;
}

/** The collections that the user's scoped roles name, or that their teams own. */
export function listRoleCollections(): string[] {
  const { scoped, teams } = rights.value;
  return [...new Set([...scoped, ...teams].flatMap(({ collections }) => collections ?? []))];
}

/** The patterns, such as `m1/web-*`, of the minions on which the user's teams give them a permission. */
export function listTeamMinionPatterns(permission: Permission): string[] {
  return [...new Set(listTeamGrantsWith(rights.value, permission).flatMap(({ minions }) => minions))];
}

/**
 * Reads the collections that the user may see, and updates the tree used for permission checks.
 * @throws ApiError
 */
export async function readCollections(signal?: AbortSignal): Promise<ListItem<'GET /collections'>[]> {
  const collections = await readPages((cursor) =>
    callApi('GET /collections', { query: { cursor, limit: PAGE_SIZE }, signal }),
  );
  parentByCollection.value = new Map(collections.map(({ id, parent_id }) => [id, parent_id ?? undefined]));
  return collections;
}

/**
 * Reads a task, and remembers its targets for permission checks.
 * @throws ApiError
 */
export async function readTask(id: string, signal: AbortSignal): Promise<ApiResponse<'GET /tasks/:task_id'>> {
  const task = await callApi('GET /tasks/:task_id', { params: { task_id: id }, signal });
  const minions = task.minions.map(({ master, minion_id }) => ({ master, id: minion_id }));
  targetsByTask.value = new Map(targetsByTask.peek()).set(id, { minions, collections: task.collections });
  return task;
}

/** Loads the collection tree that `hasPermissionOn` needs, but only if the user's roles depend on it. */
export function useCollectionTreeForPermissions(): void {
  useLoad(
    (signal) => (isTeamMember() || listRoleCollections().length > 0 ? readCollections(signal) : undefined),
    [],
  );
}

/** Loads the targets that `hasPermissionOn` needs if the scope is a task's and the user is in a team. */
export function useTaskForPermissions(pillarenv = 'base'): void {
  const { tgtType, tgtId } = toScopeTarget(pillarenv);
  useLoad(
    (signal) => (tgtType === 'task' && isTeamMember() ? readTask(tgtId, signal) : undefined),
    [pillarenv],
  );
}

/** Whether the API lets the user call an operation at all. It may still refuse a particular target. */
export function canCall(name: OperationName): boolean {
  const [permission, scope, team] = getOperationAccess(name);
  return (
    rights.value.estateWide.has(permission) ||
    (scope !== 'estate' && listScopedRolesWith(rights.value, permission).length > 0) ||
    (team !== 'never' && listTeamGrantsWith(rights.value, permission).length > 0)
  );
}

/** Whether the user has a permission for the whole estate. */
export function hasGlobalPermission(permission: Permission): boolean {
  return isUsable(permission) && rights.value.estateWide.has(permission);
}

/** Whether the user has a permission on a pillar or, if no name is given, on the collection, minion or scope itself. */
export function hasPermissionOn(
  permission: Permission,
  { pillarenv, name }: { pillarenv: string; name?: string },
): boolean {
  const controlsSalt = permission === 'pillar:write' && name !== undefined && isSaltControlName(name);
  if (controlsSalt && !hasGlobalPermission('pillar:salt-control')) return false;
  const target = toScopeTarget(pillarenv);
  const targets = target.tgtType === 'task' ? targetsByTask.value.get(target.tgtId) : undefined;
  return hasPermissionAt(permission, { ...target, pillarenv, name, targets });
}

/** Whether the user has a permission on a collection or, if no ID is given, on every collection. */
export function hasCollectionPermission(permission: Permission, id = ANY_ID): boolean {
  return hasPermissionAt(permission, { tgtType: 'collection', tgtId: id });
}

/** Whether the user may create, move or delete a collection. Team roles don't count for one that a team's declaration names. */
export function canPlaceCollection(id = ANY_ID): boolean {
  const isDeclared = listTeams().some(
    ({ collections, uses }) => collections.includes(id) || uses.includes(id),
  );
  const usableRights = isDeclared ? { ...rights.value, teams: [] } : rights.value;
  return may(usableRights, 'collection:write', { tgtType: 'collection', tgtId: id }, getCollectionAncestry);
}

/** Whether the user has a permission on a minion or, if none is given, on at least some minions. */
export function hasMinionPermission(
  permission: Permission,
  minion?: { master: string; id: string },
): boolean {
  if (minion !== undefined)
    return hasPermissionOn(permission, { pillarenv: minionEnv(minion.id, minion.master) });
  return (
    listTeamMinionPatterns(permission).length > 0 ||
    hasPermissionAt(permission, { tgtType: 'minion', tgtId: ANY_ID })
  );
}

/** Whether the user sees the minions of their teams, and no others. */
export function seesOnlyTeamMinions(): boolean {
  return isTeamMember() && !hasPermissionAt('estate:read', { tgtType: 'minion', tgtId: ANY_ID });
}

/** A team owns the collections and minions where its editors may write, whatever the user's role in it. */
export function isOwnedByTeam(pillarenv: string): boolean {
  const teams = rights.value.teams.map((grant) => ({ ...grant, role: 'editor' as const }));
  const place = { ...toScopeTarget(pillarenv), pillarenv };
  return may({ estateWide: new Set(), scoped: [], teams }, 'pillar:write', place, getCollectionAncestry);
}

/** Whether the user reads a scope through a team. Scoped roles don't count, because they show no merges. */
export function canReadAsTeam(pillarenv: string): boolean {
  const place = { ...toScopeTarget(pillarenv), pillarenv };
  return may({ ...rights.value, scoped: [] }, 'estate:read', place, getCollectionAncestry);
}

export function hasServicePermission(permission: Permission, service: string): boolean {
  return hasPermissionAt(permission, { service });
}

/** Whether the user may write at least one pillar name with this prefix in a scope. */
export function canWriteInScope(pillarenv: string, prefix = ''): boolean {
  const prefixes = rights.value.scoped.flatMap(({ name_prefixes }) => name_prefixes ?? []);
  return [prefix, ...prefixes].some(
    (name) => name.startsWith(prefix) && hasPermissionOn('pillar:write', { pillarenv, name }),
  );
}

function hasPermissionAt(permission: Permission, place: Place): boolean {
  return isUsable(permission) && may(rights.value, permission, place, getCollectionAncestry);
}

function isUsable(permission: Permission): boolean {
  return user.value?.token_id !== null || !API_TOKEN_ONLY_PERMISSIONS.includes(permission);
}

/** Returns the IDs of a collection and its ancestors, as far as `readCollections` has seen them. */
export function getCollectionAncestry(id: string): readonly string[] {
  return createBranchLookup(parentByCollection.value)(id);
}
