// Stops a team from using its own collections and tasks to reach another team's secrets or hosts.
import {
  ColonnadeError,
  LOOKUP_COLLECTION_SUFFIX,
  minionTarget,
  STOPS_COLLECTION_SUFFIX,
} from '@colonnade/contracts';
import type { EstateStore, TaskTargets } from '@colonnade/estate-store';
import { isTokenLive } from '../../auth/api-token.ts';
import type { Principal } from '../../auth/authenticate.ts';
import { createPermissionFilter } from '../../auth/rights.ts';
import { locateStoredTask } from '../../auth/task-places.ts';
import { iterateRows } from '../../estate/estate.ts';
import type { RecordChange } from '../../estate/pipeline-types.ts';
import { includeDescendants } from '../../minions/reach.ts';
import type { ChangeCheckDeps } from './check.ts';
import { describeHowToListForeignMembers } from './foreign-members.ts';

export type TeamCaptureDeps = Pick<ChangeCheckDeps, 'listCollectionHolders'> & {
  store: Pick<
    EstateStore,
    'listCollections' | 'listMinions' | 'listRepositories' | 'listTasks' | 'listTokens'
  >;
};

/** Colonnade's Salt runners write to the collections with these suffixes, wherever they are in the tree. */
const RESERVED_SUFFIXES = [LOOKUP_COLLECTION_SUFFIX, STOPS_COLLECTION_SUFFIX];

/** @throws ColonnadeError `forbidden` */
export async function checkTeamCollectionChange(
  deps: TeamCaptureDeps,
  principal: Principal,
  { id, before, after }: Extract<RecordChange, { kind: 'collection' }>,
): Promise<void> {
  const { declaredTeams = {}, teams } = principal.access;
  const namedIds = new Set(
    [...Object.values(declaredTeams), ...teams].flatMap(({ collections, uses }) => [...collections, ...uses]),
  );
  if (before === undefined) {
    if (namedIds.has(id) || (await isReserved(deps, principal, id)))
      throw createRefusal(`the ID ${id} is reserved, so choose another one, or ask an admin to create it`);
  } else if (after === undefined) {
    if (namedIds.has(id))
      throw createRefusal(`a team's settings name the collection ${id}, so ask an admin to delete it`);
    if (before.rule !== undefined)
      throw createRefusal(`the collection ${id} has a rule, so ask an admin to remove that first`);
  } else if (before.parentId !== after.parentId) {
    if (!namedIds.isDisjointFrom(await includeDescendants(deps.store, [id])))
      throw createRefusal(
        `a team's settings name ${id} or a collection below it, so ask an admin to move it`,
      );
  }
}

/** Whether somebody else would write to a new collection with this ID, or deliver a task to its members. */
async function isReserved(
  { store, listCollectionHolders }: TeamCaptureDeps,
  principal: Principal,
  id: string,
): Promise<boolean> {
  if (RESERVED_SUFFIXES.some((suffix) => id.endsWith(suffix)) || listCollectionHolders?.(id).length)
    return true;
  const scopes = (await store.listTokens()).flatMap((token) =>
    isTokenLive(token, Date.now()) ? token.scopedRoles : [],
  );
  if (scopes.some(({ collections }) => collections?.includes(id))) return true;
  const repositoryScopes = (await store.listRepositories()).flatMap(({ owns }) => owns);
  if (repositoryScopes.some((scope) => scope.kind === 'collection' && scope.id === id)) return true;
  const canWrite = await createPermissionFilter(principal, 'pillar:write');
  for await (const task of iterateRows((page) => store.listTasks({}, page)))
    if (task.collections.includes(id) && !canWrite(await locateStoredTask(principal, task))) return true;
  return false;
}

/**
 * Owning a collection gives no rights over its members, so a team can't start a task on another team's hosts through it.
 * @throws ColonnadeError `forbidden`
 */
export async function checkTeamTaskMembers(
  { store }: TeamCaptureDeps,
  principal: Principal,
  targets: Partial<TaskTargets>,
): Promise<void> {
  const reached = await includeDescendants(store, targets.collections ?? []);
  const collections = [...reached];
  if (collections.length === 0) return;
  const canWrite = await createPermissionFilter(principal, 'pillar:write');
  const withForeignMembers = new Set<string>();
  for await (const minion of iterateRows((page) => store.listMinions({ collections }, page))) {
    if (canWrite(minionTarget(minion.id, minion.master))) continue;
    for (const id of minion.collections) if (reached.has(id)) withForeignMembers.add(id);
  }
  if (withForeignMembers.size > 0)
    throw createRefusal(
      `the task's collections have members that your team doesn't own, so name your own minions instead. ${describeHowToListForeignMembers(withForeignMembers)}`,
      'pillar:write',
    );
}

function createRefusal(message: string, permission = 'collection:write'): ColonnadeError {
  return new ColonnadeError('forbidden', message, {
    reason: 'needs_right',
    details: { permission, place: 'estate' },
  });
}
