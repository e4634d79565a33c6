// `move_secrets` puts a tree's secrets in `MASTER.secrets`, which all of the master's minions join.

import { collectionEnv, LOOKUP_COLLECTION_SUFFIX, readOutline } from '@colonnade/contracts';
import type { Clock, CollectionRecord, EstateStore, EstateView, PillarRecord } from '@colonnade/estate-store';
import type { CollectionTree } from '@colonnade/merge';
import { readScopesCached } from '../estate/scope-cache.ts';

/** When a collection was last found to hold only hidden pillars. Only a later write can change that. */
const lastHiddenAt = new WeakMap<CollectionRecord, Clock>();

/**
 * Whether a collection is a master's `MASTER.secrets`, and holds nothing but hidden pillars. Such a collection adds
 * nothing to its members' pillars, so it doesn't make them shared hosts.
 */
export async function isLookupCollection(
  store: Pick<EstateView, 'pickPillars' | 'clock' | 'isUnconfirmed'> | Pick<EstateStore, 'snapshot'>,
  collection: ReturnType<CollectionTree['get']>,
): Promise<boolean> {
  if (!collection?.id.endsWith(LOOKUP_COLLECTION_SUFFIX)) return false;
  const pillarenv = collectionEnv(collection.id, collection.owner);
  if ('snapshot' in store)
    return ((await readScopesCached(store, [pillarenv])).get(pillarenv) ?? []).every(isHidden);
  // A view has a clock of its own, so it cannot use that cache.
  const { incarnation, tick } = store.clock;
  const checked = lastHiddenAt.get(collection);
  const above = checked?.incarnation === incarnation && checked.tick <= tick ? checked.tick : -1;
  const written = await store.pickPillars({ pillarenv: [pillarenv], name: { begins: '' }, tick: { above } });
  if (!written.every(isHidden)) return false;
  if (!store.isUnconfirmed) lastHiddenAt.set(collection, store.clock);
  return true;
}

function isHidden({ isSecret, value }: PillarRecord): boolean {
  return isSecret && readOutline(value)?.hidden === true;
}
