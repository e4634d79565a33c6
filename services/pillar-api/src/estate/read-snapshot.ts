import type { Clock, EstateQuery, EstateSnapshot, EstateStore } from '@colonnade/estate-store';

type Store = Pick<EstateStore, 'snapshot'>;

const NOTHING: EstateQuery = { since: undefined, scopes: [], collections: false, masters: [], minions: [] };

/** Reads a snapshot of only the records that the query names. */
export function pickSnapshot(store: Store, query: Partial<EstateQuery>): Promise<EstateSnapshot> {
  return store.snapshot({ ...NOTHING, ...query });
}

/** Reads the current clock and the keys that have changed since an earlier one. */
export function readChanges(store: Store, since?: Clock): Promise<EstateSnapshot> {
  return pickSnapshot(store, { since });
}
