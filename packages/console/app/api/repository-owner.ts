import type { RepositoryScope } from '@colonnade/contracts';
import { parseEnv } from '@colonnade/contracts/pillarenv';
import { ownsMinion } from '@colonnade/contracts/team-ownership';
import { callApi, canReadEstate, isApiErrorWithStatus } from './client.ts';
import { readScopedSafeguards } from './collection-safeguards.ts';
import { PAGE_SIZE, readPages } from './load.ts';
import { canCall } from './permissions.ts';

/**
 * Finds the repository that owns a scope. Returns undefined if there is none or the user may not know.
 * @throws ApiError
 */
export async function findOwningRepository(pillarenv: string): Promise<string | undefined> {
  const env = parseEnv(pillarenv);
  const isInFiles = env.kind === 'plain' || env.kind === 'collection' || env.kind === 'minion';
  if (!isInFiles) return undefined;
  if (!canReadEstate() && env.kind === 'collection')
    return (await readScopedSafeguards(pillarenv))?.repository ?? undefined;
  if (!canCall('GET /repositories')) return undefined;
  const repositories = await readPages((cursor) =>
    callApi('GET /repositories', { query: { cursor, limit: PAGE_SIZE } }),
  );
  const ancestry =
    repositories.length > 0 && env.kind === 'collection' ? await readAncestry(env.collectionId) : [];
  const covers = (scope: RepositoryScope) => {
    if (scope.kind === 'collection') return ancestry.includes(scope.id);
    if (scope.kind === 'master') return env.kind === 'minion' && env.master === scope.id;
    if (scope.kind === 'env') return pillarenv === scope.id;
    return scope.kind === 'all' || pillarenv === 'base';
  };
  return repositories.find(
    ({ owns, minions = [] }) =>
      owns.some(covers) || (env.kind === 'minion' && ownsMinion({ minions }, env.master, env.minionId)),
  )?.id;
}

/** Returns the IDs of a collection and its ancestors. A repository can own a collection that does not exist yet. */
async function readAncestry(id: string): Promise<string[]> {
  const { parent_id } = await callApi('GET /collections/:id', { params: { id } }).catch((error) =>
    isApiErrorWithStatus(error, 404) ? { parent_id: null } : Promise.reject(error),
  );
  return [id, ...(parent_id === null ? [] : await readAncestry(parent_id))];
}
