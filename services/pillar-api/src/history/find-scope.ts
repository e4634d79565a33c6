import { ColonnadeError, collectionEnv, missingRecordErrorOptions, parseEnv } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';

type Store = Pick<EstateStore, 'readScopePage' | 'getCollection' | 'getMinion' | 'getTask' | 'listMasters'>;

/** Adds the owner to `collection:ID`. Any other scope is returned unchanged. */
export async function addOwnerToCollectionScope(
  store: Pick<Store, 'getCollection'>,
  requestedScope: string,
): Promise<string> {
  const env = parseEnv(requestedScope);
  if (env.kind !== 'collection' || env.userSub !== undefined) return requestedScope;
  return collectionEnv(env.collectionId, (await store.getCollection(env.collectionId))?.owner);
}

/**
 * Returns the full pillarenv of a scope that exists or has a history.
 * @throws ColonnadeError `not_found`
 */
export async function findScope(store: Store, requestedScope: string): Promise<string> {
  // Pillars adopted from Salt.Box may really be stored under `collection:ID`.
  const firstPage = { pids: undefined, at: 0, after: undefined, limit: 1 };
  if ((await store.readScopePage(requestedScope, firstPage)).marks.length > 0) return requestedScope;
  const pillarenv = await addOwnerToCollectionScope(store, requestedScope);
  if (await scopeExists(store, pillarenv)) return pillarenv;
  const hint = 'give base, collection:ID, or the pillarenv of a current or deleted pillar';
  throw new ColonnadeError(
    'not_found',
    `pillarenv: no such scope; ${hint}`,
    missingRecordErrorOptions('scope', 'pillarenv'),
  );
}

async function scopeExists(store: Store, pillarenv: string): Promise<boolean> {
  const env = parseEnv(pillarenv);
  switch (env.kind) {
    case 'collection':
      return (
        env.userSub !== undefined && (await store.getCollection(env.collectionId))?.owner === env.userSub
      );
    case 'minion':
      return (await store.getMinion(env.master, env.minionId)) !== undefined;
    case 'task':
      return (await store.getTask(env.taskId)) !== undefined;
    case 'plain':
      return env.name === 'base' || (await store.listMasters()).some(({ envs }) => envs.includes(env.name));
    default:
      return false;
  }
}
