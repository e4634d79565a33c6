import type { Clock, EstateSnapshot, EstateSnapshotQuery, EstateStore } from '@colonnade/estate-store';

type Store = Pick<EstateStore, 'snapshot'>;

const EMPTY_QUERY: EstateSnapshotQuery = {
  since: undefined,
  scopes: [],
  collections: false,
  masters: [],
  minions: [],
};

/** Reads a snapshot of only the records that the query names. */
export function readPartialSnapshot(
  store: Store,
  query: Partial<EstateSnapshotQuery>,
): Promise<EstateSnapshot> {
  return store.snapshot({ ...EMPTY_QUERY, ...query });
}

/** Reads the current clock and the keys that have changed since an earlier one. */
export function readClockAndChangedKeys(store: Store, since?: Clock): Promise<EstateSnapshot> {
  return readPartialSnapshot(store, { since });
}
