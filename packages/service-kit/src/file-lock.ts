import { statSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { ColonnadeError } from '@colonnade/contracts';
import { startJob } from './jobs/job.ts';
import { pause } from './scheduling.ts';

const RETRY_MS = 250;
const SQLITE_BUSY = 5;
const CHECK_INTERVAL_MS = 250;

export type FileLock = Disposable & {
  /** Returns false if the file has been removed or replaced, which lets others lock the new one. */
  isHeld(): boolean;
};

/**
 * Waits for an exclusive lock on a file. This is an operating system lock, taken through SQLite because Node has no API
 * for it. It is released however the process exits, so the next replica takes over immediately and no timeouts are
 * involved. A suspended process keeps the lock, but can't write anything either.
 * @returns undefined if the signal aborts first
 * @throws ColonnadeError `unavailable` if the file cannot be locked at all
 */
export async function acquireFileLock(
  file: string,
  signal: AbortSignal,
  onWait: () => void,
): Promise<FileLock | undefined> {
  for (let hasNotified = false; !signal.aborted; hasNotified = true) {
    const lock = tryLock(file);
    if (lock !== undefined) return lock;
    if (!hasNotified) onWait();
    await pause(RETRY_MS, signal);
  }
  return undefined;
}

/**
 * Returns the device and inode of the file at a path, which identify it uniquely as long as it is open.
 * @returns undefined if there is no file, or it cannot be examined
 */
export function getFileIdentity(file: string): string | undefined {
  try {
    const { dev, ino } = statSync(file, { bigint: true });
    return `${dev}:${ino}`;
  } catch {
    return undefined;
  }
}

/** A lock or similar claim that its holder can lose. Losing it is permanent, and aborts `lost`. */
export type LockMonitor = Disposable & {
  /** Checks right now whether the claim is still held. */
  isHeld(): boolean;
  lost: AbortSignal;
  giveUp(): void;
};

/** Calls `check` on every `isHeld` and four times a second, until the monitor is disposed of. */
export function monitorLock(check: () => boolean): LockMonitor {
  const lost = new AbortController();
  const isHeld = () => {
    if (!lost.signal.aborted && !check()) lost.abort();
    return !lost.signal.aborted;
  };
  const giveUp = () => lost.abort();
  const job = startJob({
    everyMs: CHECK_INTERVAL_MS,
    waitsFirst: true,
    run: () => void isHeld(),
    // If the check itself fails, treat the claim as lost.
    logFailure: giveUp,
  });
  return {
    isHeld,
    lost: lost.signal,
    giveUp,
    [Symbol.dispose]: () => void job.stop(),
  };
}

function tryLock(file: string): FileLock | undefined {
  const database = lockDatabase(file);
  if (database === undefined) return undefined;
  const identity = getFileIdentity(file);
  // If a second lock succeeds, the file was replaced after we opened it, and our lock is on the old file.
  const secondLock = identity === undefined ? undefined : lockDatabase(file);
  if (identity === undefined || secondLock !== undefined) {
    secondLock?.close();
    database.close();
    return undefined;
  }
  return { isHeld: () => getFileIdentity(file) === identity, [Symbol.dispose]: () => database.close() };
}

/** @returns undefined if someone else holds the lock */
function lockDatabase(file: string): DatabaseSync | undefined {
  const database = openDatabase(file);
  try {
    database.exec('BEGIN EXCLUSIVE');
    return database;
  } catch (error) {
    database.close();
    if ((error as { errcode?: number }).errcode === SQLITE_BUSY) return undefined;
    throw createLockError(error);
  }
}

function openDatabase(file: string): DatabaseSync {
  try {
    return new DatabaseSync(file, { timeout: 0 });
  } catch (error) {
    throw createLockError(error);
  }
}

function createLockError(cause: unknown): ColonnadeError {
  return new ColonnadeError('unavailable', 'the lock file cannot be locked', { cause });
}
