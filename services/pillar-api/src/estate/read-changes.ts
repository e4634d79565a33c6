import type { Clock, EstateStore } from '@colonnade/estate-store';

/** The present clock, and the keys of what has changed since an earlier one. */
export function readChanges(store: Pick<EstateStore, 'snapshot'>, since?: Clock) {
  return store.snapshot({ since, scopes: [], collections: false, masters: [], minions: [] });
}
