import type { Db } from './connection.ts';

/** Erases the traces of purged values from the file. */
export type PurgedValueScrubber = {
  /**
   * Runs the pending scrub, if any. A failed scrub is retried only with `shouldRetry`, so that it does not delay every
   * write.
   * @returns false if a scrub is still pending
   */
  run(shouldRetry: boolean): boolean;
};

/** How long one attempt waits for readers to finish. Writes are blocked during that time. */
const READER_WAIT_MS = 1000;

/**
 * An overwritten or deleted value can remain in the WAL and in unused parts of pages. `secure_delete` clears freed
 * space, but not the copies that SQLite makes when it moves cells between pages. Only VACUUM, which rewrites every
 * page, removes those. A pending scrub is recorded in the file so that it survives a crash.
 */
export function createPurgedValueScrubber(db: Db, busyTimeoutMs: number): PurgedValueScrubber {
  let vacuumedTick = 0;
  let attemptedTick = 0;
  return {
    run(shouldRetry) {
      let hasShortTimeout = false;
      try {
        const purgeTick = db.get<{ purge_tick: number }>('SELECT purge_tick FROM meta')?.purge_tick ?? 0;
        if (purgeTick === 0) return true;
        if (purgeTick === attemptedTick && !shouldRetry) return false;
        attemptedTick = purgeTick;
        hasShortTimeout = true;
        db.exec(`PRAGMA busy_timeout = ${Math.min(READER_WAIT_MS, busyTimeoutMs)}`);
        if (vacuumedTick !== purgeTick) db.exec('PRAGMA temp_store = FILE; VACUUM');
        vacuumedTick = purgeTick;
        // A reader on an older snapshot prevents truncating the WAL, so leave that to the next attempt.
        if (db.get<{ busy: number }>('PRAGMA wal_checkpoint(TRUNCATE)')?.busy !== 0) return false;
        // Another process may have purged something else in the meantime.
        db.run('UPDATE meta SET purge_tick = 0 WHERE purge_tick = ?', purgeTick);
        return true;
      } catch {
        // The file is locked, or there is no room for VACUUM's copy. The scrub stays pending and is retried.
        return false;
      } finally {
        if (hasShortTimeout) db.exec(`PRAGMA busy_timeout = ${busyTimeoutMs}`);
      }
    },
  };
}
