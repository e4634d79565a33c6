import { yieldIfBusy } from '@colonnade/service-kit/scheduling';
import type { EstateView, EstateViewRowByTable } from '../port-bulk.ts';
import { createBatchLookups } from '../reads/batch-lookups.ts';
import type { CollectionCache } from '../reads/collection-cache.ts';
import { listStatesSince } from '../reads/record-history.ts';
import type { ReadRunner } from '../reads/records.ts';
import { toStoreError, withStoreErrors } from './errors.ts';
import { openReadOnly, readClock } from './read-connection.ts';
import { createRowStore, readPages } from './rows.ts';

const PAGE_ROWS = 100;

/** Pillars are sorted by their unique fields, and all other tables by key. */
const PILLAR_ORDER = ['tgtType', 'tgtId', 'name', 'pillarenv'];

/**
 * Opens a read transaction on its own connection, which sees one snapshot. The WAL grows while it is open, so the
 * caller must dispose of it.
 */
export function openView(path: string, busyTimeoutMs: number, cache: CollectionCache): EstateView {
  const db = withStoreErrors(() => openReadOnly(path, busyTimeoutMs));
  const clock = withStoreErrors(() => {
    db.exec('BEGIN');
    return readClock(db);
  });
  const { incarnation, tick } = clock;
  const rows = createRowStore(db);
  const read: ReadRunner = async (run) => {
    await yieldIfBusy();
    try {
      return await run(rows);
    } catch (error) {
      throw toStoreError(error);
    }
  };
  return {
    ...createBatchLookups(read),
    listStatesSince: (table, since) => listStatesSince(read, table, since),
    clock: { incarnation, tick },
    listCollections: () =>
      cache.read(rows, clock).then(cache.save, (error: unknown) => {
        throw toStoreError(error);
      }),
    async *pages<K extends keyof EstateViewRowByTable>(table: K) {
      const pages = readPages(db, table, PAGE_ROWS, table === 'pillars' ? PILLAR_ORDER : undefined);
      for (;;) {
        const { value: page, done } = withStoreErrors(() => pages.next());
        if (done) return;
        yield page as EstateViewRowByTable[K][];
        // Pages are read synchronously, so yield between them to let other requests run.
        await yieldIfBusy();
      }
    },
    async [Symbol.asyncDispose]() {
      db.close();
    },
  };
}
