// `move_secrets` puts a tree's secrets in `MASTER.secrets`, which all of the master's minions join.

import { collectionEnv, LOOKUP_COLLECTION_SUFFIX, readOutline } from '@colonnade/contracts';
import type { BatchLookups, EstateStore } from '@colonnade/estate-store';
import type { CollectionTree } from '@colonnade/merge';
import { readScopesCached } from '../estate/scope-cache.ts';

/**
 * Whether a collection is a master's `MASTER.secrets`, and holds nothing but hidden pillars. Such a collection adds
 * nothing to its members' pillars, so it doesn't make them shared hosts.
 */
export async function isLookupCollection(
  store: Pick<BatchLookups, 'pickPillars'> | Pick<EstateStore, 'snapshot'>,
  collection: ReturnType<CollectionTree['get']>,
): Promise<boolean> {
  if (!collection?.id.endsWith(LOOKUP_COLLECTION_SUFFIX)) return false;
  const pillarenv = collectionEnv(collection.id, collection.owner);
  // A view has a clock of its own, so it cannot use the cache.
  const pillars =
    'snapshot' in store
      ? ((await readScopesCached(store, [pillarenv])).get(pillarenv) ?? [])
      : await store.pickPillars({ pillarenv: [pillarenv] });
  return pillars.every(({ isSecret, value }) => isSecret && readOutline(value)?.hidden === true);
}
