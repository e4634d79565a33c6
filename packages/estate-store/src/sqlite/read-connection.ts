import { ColonnadeError } from '@colonnade/contracts/basics';
import { SCHEMA_VERSION } from '../migrations/sqlite.ts';
import type { Awaitable } from '../records/awaitable.ts';
import type { Clock } from '../records/bookkeeping.ts';
import { assertClockNotRewound, type ClockState } from '../rules/clock.ts';
import { assertSchemaSupported, notMigratedError } from '../rules/schema-number.ts';
import { type Db, openConnection } from './connection.ts';
import { toStoreError } from './errors.ts';
import { readSchemaVersion } from './migrate.ts';
import { createRowStore, type SqliteRowStore } from './rows.ts';

/**
 * Reads on the calling thread. Opens the file on first use, and reopens it after a failure or after the file is
 * replaced.
 */
export type ReadConnection = {
  /**
   * Runs the function in one read transaction. SQLite answers synchronously, so overlapping reads can share the
   * transaction. It ends with the last of them, before the event loop continues.
   * @throws ColonnadeError `unavailable` when the store cannot answer
   */
  read<T>(run: (rows: SqliteRowStore, clock: ClockState, db: Db) => Awaitable<T>): Promise<T>;
  /**
   * Like `read`, but caches the result until the next write, which SQLite reports exactly. Callers must not modify the
   * result.
   * @param key a cache key that uniquely identifies what is read
   */
  readCached<T>(key: string, run: (rows: SqliteRowStore) => T): Promise<T>;
  close(): void;
};

/** An open file and its number of active readers. */
type Session = { db: Db; rows: SqliteRowStore; readers: number; clock: ClockState | undefined };

/** Tells whether a file whose schema is below today's will do. */
type AcceptsUnmigrated = (db: Db, version: number) => boolean;

export function createReadConnection(
  path: string,
  busyTimeoutMs: number,
  accepts?: AcceptsUnmigrated,
): ReadConnection {
  let session: Session | undefined;
  let lastClock: Clock | undefined;
  let closed = false;
  const cache = createCache();
  /** Retires a session. Its last reader closes the file. */
  const retire = (oldSession: Session | undefined) => {
    if (oldSession === undefined) return;
    if (session === oldSession) session = undefined;
    cache.clear();
    if (oldSession.readers === 0) oldSession.db.close();
  };
  const open = (): Session => {
    if (closed) throw new ColonnadeError('unavailable', 'the estate store is closed');
    if (session !== undefined && isReplaced(session.db)) retire(session);
    if (session !== undefined) return session;
    const db = openReadOnly(path, busyTimeoutMs, accepts);
    session = { db, rows: createRowStore(db), readers: 0, clock: undefined };
    return session;
  };
  const begin = ({ db }: Session): ClockState => {
    db.run('BEGIN');
    const clock = readClock(db);
    assertClockNotRewound(lastClock, clock);
    lastClock = clock;
    return clock;
  };
  const inSession = async <T>(run: (session: Session) => Awaitable<T>): Promise<T> => {
    let activeSession: Session | undefined;
    try {
      activeSession = open();
      activeSession.readers += 1;
      return await run(activeSession);
    } catch (cause) {
      const error = toStoreError(cause);
      if (['unavailable', 'misconfigured', 'internal'].includes(error.code)) retire(activeSession);
      throw error;
    } finally {
      if (activeSession !== undefined) releaseSession(activeSession, activeSession !== session);
    }
  };
  const read: ReadConnection['read'] = (run) =>
    inSession((activeSession) => {
      activeSession.clock ??= begin(activeSession);
      return run(activeSession.rows, activeSession.clock, activeSession.db);
    });
  return {
    read,
    readCached: (key, run) =>
      inSession((activeSession) =>
        cache.getOrRead(activeSession.db, key, () => {
          activeSession.clock ??= begin(activeSession);
          return run(activeSession.rows);
        }),
      ),
    close() {
      closed = true;
      retire(session);
    },
  };
}

function releaseSession(session: Session, isRetired: boolean): void {
  session.readers -= 1;
  if (session.readers > 0) return;
  session.clock = undefined;
  if (isRetired) session.db.close();
  else if (session.db.inTransaction) session.db.run('ROLLBACK');
}

/** The cache size in records, which is enough for all the tasks that a fleet requests at once. */
const MAX_CACHE_ENTRIES = 1000;

function createCache() {
  let version: number | undefined;
  const entries = new Map<string, unknown>();
  return {
    clear: () => entries.clear(),
    getOrRead<T>(db: Db, key: string, read: () => T): T {
      // data_version changes whenever another connection commits, and this connection never writes. Read it before the
      // rows.
      const currentVersion = db.get<{ data_version: number }>('PRAGMA data_version')?.data_version;
      if (currentVersion === undefined || currentVersion !== version || entries.size >= MAX_CACHE_ENTRIES)
        entries.clear();
      version = currentVersion;
      if (!entries.has(key)) entries.set(key, read());
      return entries.get(key) as T;
    },
  };
}

function isReplaced(db: Db): boolean {
  try {
    db.checkFile();
    return false;
  } catch {
    return true;
  }
}

export function openReadOnly(path: string, busyTimeoutMs: number, accepts?: AcceptsUnmigrated): Db {
  const db = openConnection(path, { readOnly: true, busyTimeoutMs });
  try {
    const version = readSchemaVersion(db);
    if (version < SCHEMA_VERSION && !accepts?.(db, version)) throw notMigratedError();
    return db;
  } catch (error) {
    db.close();
    throw error;
  }
}

/** Must be a transaction's first read. It fixes the snapshot, so the clock is never newer than the rows. */
export function readClock(db: Db): ClockState {
  const row = db.get<{ schema_version: number; incarnation: string; tick: number; changes_floor: number }>(
    'SELECT schema_version, incarnation, tick, changes_floor FROM meta',
  );
  if (row === undefined) throw new ColonnadeError('unavailable', 'the estate has no clock');
  assertSchemaSupported(row.schema_version, SCHEMA_VERSION);
  const isUnmigrated = row.schema_version < SCHEMA_VERSION;
  return { incarnation: row.incarnation, tick: row.tick, changesFloor: row.changes_floor, isUnmigrated };
}
