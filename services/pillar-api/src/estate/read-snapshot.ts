import type { Clock, EstateQuery, EstateSnapshot, EstateStore } from '@colonnade/estate-store';

type Store = Pick<EstateStore, 'snapshot'>;

const EMPTY_QUERY: EstateQuery = {
  since: undefined,
  scopes: [],
  collections: false,
  masters: [],
  minions: [],
};

/** Reads a snapshot of only the records that the query names. */
export function pickSnapshot(store: Store, query: Partial<EstateQuery>): Promise<EstateSnapshot> {
  return store.snapshot({ ...EMPTY_QUERY, ...query });
}

/** Reads the current clock and the keys that have changed since an earlier one. */
export function readChanges(store: Store, since?: Clock): Promise<EstateSnapshot> {
  return pickSnapshot(store, { since });
}
