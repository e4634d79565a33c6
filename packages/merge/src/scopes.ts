import {
  ColonnadeError,
  collectionEnv,
  getStarCollectionId,
  isServiceMember,
  LIMITS,
  LOOKUP_COLLECTION_SUFFIX,
  minionEnv,
  parseEnv,
  serviceEnv,
} from '@colonnade/contracts';
import type { MinionRecord } from '@colonnade/contracts/records';
import type { CollectionTree } from './tree.ts';

/** The pillarenv that stands for a minion's default scopes. */
export const AUTO_ENV = 'auto';
/** Requesting this environment also includes the minion's own pillars. */
export const BASE_ENV = 'base';

/** The requested environments, and the scopes (canonical pillarenvs) to apply for them, in order. */
type RequestedScopes = { envs: readonly string[]; scopes: readonly string[] };

/**
 * Turns a request's comma-separated pillarenv into the scopes to merge.
 *
 * A collection expands to its branch, root first. If a scope appears twice, its last position counts. The minion's own
 * scope comes last if `base` is requested, and the collection for its master's `'*'` comes right after `base`.
 *
 * `auto` expands to `base` and the minion's collections, in order. Within `auto`, a scope's first position counts, so
 * that a parent never overrides a child in another branch. The exception is the master's `MASTER.secrets`, which comes
 * right after `base`, because all of its minions share it. Any other names come after these.
 *
 * A service gets only its collections' branches and its own scope, whatever the pillarenv, because `base`, environments
 * and tasks are written for hosts.
 * @param masterEnvs the master's plain environments. With `auto`, other plain names are ignored. If undefined, all names
 * count.
 * @param isRanked if false, `MASTER.secrets` keeps its place among the memberships, as it does in an unmigrated store
 * @throws ColonnadeError `bad_request` for more names than LIMITS.envsPerRequest
 */
export function resolveScopes(
  pillarenv: string,
  minion: Pick<MinionRecord, 'master' | 'id' | 'collections'>,
  tree: CollectionTree,
  masterEnvs?: readonly string[],
  isRanked = true,
): RequestedScopes {
  if (isServiceMember(minion)) {
    const envs = [...minion.collections.map((id) => toCollectionEnv(id, tree)), serviceEnv(minion.id)];
    return { envs, scopes: listServiceScopes(minion, tree) };
  }
  const requestedEnvs = pillarenv.split(',');
  if (requestedEnvs.length > LIMITS.envsPerRequest) {
    throw new ColonnadeError(
      'bad_request',
      `pillarenv names more than ${LIMITS.envsPerRequest} environments`,
    );
  }
  const isAuto = requestedEnvs.includes(AUTO_ENV);
  const autoEnvs = isAuto ? [BASE_ENV, ...minion.collections.map((id) => toCollectionEnv(id, tree))] : [];
  const extraEnvs = isAuto
    ? requestedEnvs.filter((env) => env !== AUTO_ENV && addsToAuto(env, masterEnvs))
    : requestedEnvs;
  const envs = [...autoEnvs, ...extraEnvs];
  const expandEnv = (env: string) => [...listBranchScopes(env, tree), env];
  const expandExtraEnv = (env: string) => (env === BASE_ENV ? listBaseScopes(minion, tree) : expandEnv(env));
  const autoScopes = [...new Set(autoEnvs.flatMap(expandEnv))];
  const scopes = [
    ...(isRanked ? rankSecretsLowest(autoScopes, minion.master, tree) : autoScopes),
    ...extraEnvs.flatMap(expandExtraEnv),
  ];
  if (envs.includes(BASE_ENV)) scopes.push(minionEnv(minion.id, minion.master));
  return { envs, scopes: dedupeKeepingLast(scopes) };
}

/** Lists all that a service can read, in the order of the merge. Its own scope comes last. */
export function listServiceScopes(
  { id, collections }: Pick<MinionRecord, 'id' | 'collections'>,
  tree: CollectionTree,
): string[] {
  const branches = collections.flatMap((member) => listBranchScopes(toCollectionEnv(member, tree), tree));
  return [...new Set(branches), serviceEnv(id)];
}

/** Lists `base` and the plain environments that a minion may request. A service has none. */
export function listRootScopes(
  minion: Pick<MinionRecord, 'master'>,
  masterEnvs: readonly string[],
): string[] {
  return isServiceMember(minion) ? [] : [BASE_ENV, ...masterEnvs];
}

/** Moves only that one scope, so that its ancestors keep their rank among the other collections. */
function rankSecretsLowest(autoScopes: string[], master: string, tree: CollectionTree): string[] {
  const collection = tree.get(master + LOOKUP_COLLECTION_SUFFIX);
  if (collection === undefined) return autoScopes;
  const scope = collectionEnv(collection.id, collection.owner);
  return autoScopes.includes(scope) ? [...new Set([BASE_ENV, scope, ...autoScopes])] : autoScopes;
}

/** Some masters ask only for `base`, as Salt.Box's do, and would otherwise miss an imported `'*'`. */
function listBaseScopes(
  { master, collections }: Pick<MinionRecord, 'master' | 'collections'>,
  tree: CollectionTree,
): readonly string[] {
  const id = getStarCollectionId(master);
  return collections.includes(id) ? [BASE_ENV, toCollectionEnv(id, tree)] : [BASE_ENV];
}

/** Salt also sends a minion's state environment as its pillarenv, whether or not that environment has any pillars. */
function addsToAuto(env: string, masterEnvs: readonly string[] | undefined): boolean {
  if (env === BASE_ENV) return false;
  return masterEnvs === undefined || parseEnv(env).kind !== 'plain' || masterEnvs.includes(env);
}

function toCollectionEnv(id: string, tree: CollectionTree): string {
  const collection = tree.get(id);
  if (collection === undefined) {
    throw new ColonnadeError('internal', 'a minion is a member of a collection that does not exist');
  }
  return collectionEnv(id, collection.owner);
}

function listBranchScopes(env: string, tree: Pick<CollectionTree, 'branch'>): readonly string[] {
  const parsed = parseEnv(env);
  if (parsed.kind !== 'collection') return [];
  return tree.branch(parsed.collectionId).map((id) => collectionEnv(id, parsed.userSub));
}

function dedupeKeepingLast(scopes: readonly string[]): readonly string[] {
  return [...new Set(scopes.toReversed())].reverse();
}
