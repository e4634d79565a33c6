import type { ClientSession } from 'mongodb';
import type { EstateView } from '../port-bulk.ts';
import { createBatchLookups } from '../reads/batch-lookups.ts';
import type { CollectionCache } from '../reads/collection-cache.ts';
import { listStatesSince } from '../reads/record-history.ts';
import type { ReadRunner } from '../reads/records.ts';
import { isAtLeastAsNew, readClock } from './clock.ts';
import type { Connection } from './connection.ts';
import { staleReadError } from './errors.ts';
import type { FreshClockReader } from './fresh-clock.ts';
import { TRANSACTION_OPTIONS } from './options.ts';
import { createRowStore, readPages } from './rows.ts';
import { INDEX } from './schema.ts';

const PAGE_ROWS = 100;

/**
 * Opens a read-only transaction, so that all queries see the same snapshot. The server keeps it for a minute
 * (`transactionLifetimeLimitSeconds`), after which reads fail with `unavailable`. A snapshot session would last five
 * minutes, but not every MongoDB-compatible server supports those.
 */
export async function openView(
  connection: Connection,
  readFreshClock: FreshClockReader,
  cache: CollectionCache,
): Promise<EstateView> {
  const newest = await readFreshClock();
  const session = connection.client.startSession();
  try {
    session.startTransaction(TRANSACTION_OPTIONS);
    const queryOptions = { session, ...connection.limit };
    const clock = await readClock(connection.tables, queryOptions);
    if (!isAtLeastAsNew(clock, newest)) throw staleReadError();
    const { incarnation, tick } = clock;
    // A snapshot can include writes that the majority has yet to confirm.
    const isUnconfirmed = incarnation !== newest.incarnation || tick !== newest.tick;
    const rows = createRowStore(connection.tables, queryOptions);
    const read: ReadRunner = (run) => connection.use(async () => await run(rows));
    return {
      ...createBatchLookups(read),
      listStatesSince: (table, since) => listStatesSince(read, table, since),
      clock: { incarnation, tick },
      isUnconfirmed,
      async listCollections() {
        const entry = await connection.use(() => cache.read(rows, clock));
        return isUnconfirmed ? entry.collections : cache.save(entry);
      },
      pages: (table) =>
        readPages(connection, table, {
          session,
          ...connection.limit,
          batchSize: PAGE_ROWS,
          ...(table === 'pillars' ? { key: INDEX.pillarKey } : {}),
        }),
      [Symbol.asyncDispose]: () => closeSession(session),
    };
  } catch (error) {
    await closeSession(session);
    throw error;
  }
}

async function closeSession(session: ClientSession): Promise<void> {
  if (session.inTransaction()) await session.abortTransaction().catch(() => undefined);
  await session.endSession();
}
