import { ColonnadeError, collectionEnv, LIMITS, minionEnv, parseEnv } from '@colonnade/contracts';
import type { MinionRecord } from '@colonnade/estate-store';
import type { CollectionTree } from './tree.ts';

/** A pillarenv that stands for what a minion gets when nobody chooses. */
export const AUTO_ENV = 'auto';
/** The environment whose presence brings the minion's own pillars in. */
export const BASE_ENV = 'base';

/** What a request asks for: its environments, and the scopes (canonical pillarenvs) to read and apply, in order. */
type AskedScopes = { envs: readonly string[]; scopes: readonly string[] };

/**
 * Turns the pillarenv of a request, a list of names separated by commas, into the scopes to merge.
 *
 * A collection stands for its branch, root first. A scope that appears twice counts at its last place. The minion's own
 * scope comes last if `base` is asked for.
 *
 * `auto` stands for `base` and the minion's collections in their order. There a scope counts at its first place, so that
 * a parent never overrides a child in another branch. Other names beside `auto` come after these.
 * @param listed the plain environments of the master. Beside `auto`, other plain names are ignored. Undefined: any name counts
 * @throws ColonnadeError `bad_request` for more names than LIMITS.envsPerRequest
 */
export function resolveScopes(
  pillarenv: string,
  minion: Pick<MinionRecord, 'master' | 'id' | 'collections'>,
  tree: CollectionTree,
  listed?: readonly string[],
): AskedScopes {
  const asked = pillarenv.split(',');
  if (asked.length > LIMITS.envsPerRequest) {
    throw new ColonnadeError(
      'bad_request',
      `pillarenv names more than ${LIMITS.envsPerRequest} environments`,
    );
  }
  const isAuto = asked.includes(AUTO_ENV);
  const own = isAuto ? [BASE_ENV, ...minion.collections.map((id) => ownEnv(id, tree))] : [];
  const others = isAuto ? asked.filter((env) => env !== AUTO_ENV && addsToAuto(env, listed)) : asked;
  const envs = [...own, ...others];
  const scopesOf = (env: string) => [...branchScopes(env, tree), env];
  const scopes = [...new Set(own.flatMap(scopesOf)), ...others.flatMap(scopesOf)];
  if (envs.includes(BASE_ENV)) scopes.push(minionEnv(minion.id, minion.master));
  return { envs, scopes: keepLast(scopes) };
}

/** Salt sends the environment of a minion's states as its pillarenv too, whether or not there are pillars for it. */
function addsToAuto(env: string, listed: readonly string[] | undefined): boolean {
  if (env === BASE_ENV) return false;
  return listed === undefined || parseEnv(env).kind !== 'plain' || listed.includes(env);
}

function ownEnv(id: string, tree: CollectionTree): string {
  const collection = tree.get(id);
  if (collection === undefined) {
    throw new ColonnadeError('internal', 'a minion is a member of a collection that does not exist');
  }
  return collectionEnv(id, collection.owner);
}

function branchScopes(env: string, tree: Pick<CollectionTree, 'branch'>): readonly string[] {
  const parsed = parseEnv(env);
  if (parsed.kind !== 'collection') return [];
  return tree.branch(parsed.collectionId).map((id) => collectionEnv(id, parsed.userSub));
}

function keepLast(scopes: readonly string[]): readonly string[] {
  return [...new Set(scopes.toReversed())].reverse();
}
