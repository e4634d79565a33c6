// A collection's creator chooses its parent, and so its readers. An ID that somebody else expects is therefore reserved.
import {
  ColonnadeError,
  LOOKUP_COLLECTION_SUFFIX,
  listScopedRolesWith,
  STOPS_COLLECTION_SUFFIX,
} from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { isTokenLive } from '../../auth/api-token.ts';
import type { Principal } from '../../auth/authenticate.ts';
import { createPermissionFilter } from '../../auth/rights.ts';
import { locateStoredTask } from '../../auth/task-places.ts';
import { iterateRows } from '../../estate/estate.ts';
import type { ChangeCheckDeps } from './check.ts';

export type ReservedIdDeps = Pick<ChangeCheckDeps, 'listCollectionHolders'> & {
  store: Pick<EstateStore, 'listRepositories' | 'listTasks' | 'listTokens'>;
};

/** Colonnade's Salt runners write to the collections with these suffixes, wherever they are in the tree. */
const RESERVED_SUFFIXES = [LOOKUP_COLLECTION_SUFFIX, STOPS_COLLECTION_SUFFIX];

/**
 * A reserved ID needs an editor of the whole estate, or one whose scope names that very ID.
 * @throws ColonnadeError `forbidden`
 */
export async function authorizeNewCollectionId(
  deps: ReservedIdDeps,
  principal: Principal,
  id: string,
): Promise<void> {
  const { access } = principal;
  if (access.estateWide.has('collection:write')) return;
  if (listScopedRolesWith(access, 'collection:write').some(({ collections }) => collections?.includes(id)))
    return;
  if (!listTeamCollectionIds(principal).has(id) && !(await isReserved(deps, principal, id))) return;
  throw new ColonnadeError(
    'forbidden',
    `the ID ${id} is reserved, so choose another one, or ask an admin to create it`,
    {
      reason: 'needs_right',
      details: { permission: 'collection:write', place: 'estate' },
    },
  );
}

/** Lists the collections that any team owns or uses. */
export function listTeamCollectionIds({ access: { declaredTeams = {}, teams } }: Principal): Set<string> {
  return new Set(
    [...Object.values(declaredTeams), ...teams].flatMap(({ collections, uses }) => [...collections, ...uses]),
  );
}

/** Whether somebody else would write to a new collection with this ID, or deliver a task to its members. */
async function isReserved(
  { store, listCollectionHolders }: ReservedIdDeps,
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
