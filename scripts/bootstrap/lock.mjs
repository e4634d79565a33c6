// Serializes installs with a lock file. The file names its owner, so a lock left by a killed run can be taken over.
import { randomBytes } from 'node:crypto';
import { mkdir, readFile, stat, unlink, writeFile } from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { printProgress } from './steps.mjs';

/** Longer than any install. A timeout is needed because we can't check whether an owner on another host is alive. */
const remoteLockTimeoutMs = 20 * 60_000;
/** How long a lock file may be empty, since it is created before its owner is written. */
const emptyLockTimeoutMs = 10_000;

/**
 * Runs `work` while holding the lock file.
 * @template T
 * @param {string} file
 * @param {() => Promise<T>} work
 * @returns {Promise<T>}
 */
export async function withLock(file, work) {
  await mkdir(path.dirname(file), { recursive: true });
  const ownerId = `${process.pid} ${os.hostname()} ${randomBytes(6).toString('hex')}`;
  let hasReported = false;
  while (!(await tryAcquire(file, ownerId))) {
    if (await removeStaleLock(file)) continue;
    if (!hasReported) printProgress(`waiting for another run to finish installing (lock ${file})`);
    hasReported = true;
    await delay(200);
  }
  try {
    return await work();
  } finally {
    if ((await readOwner(file)) === ownerId) await unlink(file).catch(() => {});
  }
}

/**
 * @param {string} file
 * @param {string} ownerId
 */
async function tryAcquire(file, ownerId) {
  try {
    await writeFile(file, ownerId, { flag: 'wx' });
    return true;
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code === 'EEXIST') return false;
    throw error;
  }
}

/**
 * Removes a dead owner's lock. A guard file ensures that only one waiter does this at a time.
 * @param {string} file
 * @returns {Promise<boolean>} whether to retry immediately
 */
async function removeStaleLock(file) {
  const owner = await readOwner(file);
  if (owner === undefined) return true;
  const info = await stat(file).catch(() => undefined);
  if (!info) return true;
  if (!isStale(owner, Date.now() - info.mtimeMs)) return false;
  const guard = `${file}.takeover`;
  if (!(await tryAcquire(guard, ''))) {
    // The guard's holder may have been killed.
    const guardInfo = await stat(guard).catch(() => undefined);
    if (guardInfo && Date.now() - guardInfo.mtimeMs > emptyLockTimeoutMs) await unlink(guard).catch(() => {});
    return false;
  }
  try {
    // The lock may have a new owner since we last read it.
    if ((await readOwner(file)) === owner) await unlink(file);
  } finally {
    await unlink(guard).catch(() => {});
  }
  return true;
}

/**
 * @param {string} owner
 * @param {number} ageMs
 */
function isStale(owner, ageMs) {
  if (owner === '') return ageMs > emptyLockTimeoutMs;
  const [pid, host] = owner.split(' ');
  if (host !== os.hostname()) return ageMs > remoteLockTimeoutMs;
  try {
    process.kill(Number(pid), 0);
    return false;
  } catch (error) {
    return /** @type {NodeJS.ErrnoException} */ (error).code === 'ESRCH';
  }
}

/** @param {string} file */
async function readOwner(file) {
  return await readFile(file, 'utf8').catch(() => undefined);
}
