import { randomUUID } from 'node:crypto';
import { mkdirSync, readFileSync } from 'node:fs';
import { link, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';

/**
 * Creates a folder and locks it against a second `colonnade start`. The lock is a file that identifies this process. A
 * lock whose process has exited is taken over, even if its PID has since been reused.
 * @param advice what to do if the folder is in use
 * @throws ColonnadeError `conflict` naming the process that holds the lock, or `unavailable` if the folder cannot be
 * created
 */
export async function lockFolder(
  dir: string,
  advice = 'stop it, or choose another folder with --data',
): Promise<AsyncDisposable> {
  makeFolder(dir);
  return await acquireLock(dir, path.join(dir, 'lock'), advice);
}

async function acquireLock(dir: string, file: string, advice: string): Promise<AsyncDisposable> {
  for (let attempt = 0; attempt < 3; attempt++) {
    try {
      await createLockFile(file);
      return { [Symbol.asyncDispose]: () => rm(file, { force: true }) };
    } catch (caught) {
      const error = caught as NodeJS.ErrnoException;
      if (error.code !== 'EEXIST') throw createFolderError(dir, error);
    }
    if (!(await checkAbandoned(dir, file, advice))) continue;
    // If two processes find the same abandoned lock, the slower one must not remove the other's new lock.
    await using _takeover = await acquireLock(dir, `${file}.takeover`, advice);
    if (await checkAbandoned(dir, file, advice)) await rm(file, { force: true });
  }
  throw new ColonnadeError('conflict', `another process is locking ${dir} right now; try again`);
}

/**
 * @returns false if the lock no longer exists
 * @throws ColonnadeError `conflict` if its process is running
 */
async function checkAbandoned(dir: string, file: string, advice: string): Promise<boolean> {
  const content = await readFile(file, 'utf8').catch((error: NodeJS.ErrnoException) =>
    error.code === 'ENOENT' ? undefined : '',
  );
  if (content === undefined) return false;
  const [pid = '', startTime = ''] = content.trim().split(' ');
  if (!isHeld(Number(pid), startTime)) return true;
  throw new ColonnadeError(
    'conflict',
    `${dir} is in use by process ${pid}; ${advice} (the lock file is ${file})`,
  );
}

/**
 * Links a finished file into place, because another process would take an empty lock for an abandoned one.
 * @throws an error with the code `EEXIST` if there is a lock already
 */
async function createLockFile(file: string): Promise<void> {
  const content = `${process.pid} ${readStartTime(process.pid)}\n`;
  const draft = `${file}.${randomUUID()}`;
  try {
    await writeFile(draft, content, { mode: 0o600 });
    await link(draft, file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') throw error;
    // Some file systems, such as exFAT, have no hard links.
    await writeFile(file, content, { flag: 'wx', mode: 0o600 });
  } finally {
    await rm(draft, { force: true });
  }
}

/** Creates one level at a time, because Node's recursive mkdir hangs on paths under `/proc`. */
function makeFolder(dir: string): void {
  try {
    mkdirSync(dir, { mode: 0o700 });
  } catch (caught) {
    const error = caught as NodeJS.ErrnoException;
    if (error.code === 'EEXIST') return;
    if (error.code !== 'ENOENT' || path.dirname(dir) === dir) throw createFolderError(dir, error);
    makeFolder(path.dirname(dir));
    try {
      mkdirSync(dir, { mode: 0o700 });
    } catch (retryError) {
      throw createFolderError(dir, retryError as NodeJS.ErrnoException);
    }
  }
}

function createFolderError(dir: string, error: NodeJS.ErrnoException): ColonnadeError {
  return new ColonnadeError(
    'unavailable',
    `${dir} cannot be used as the data folder (${error.code}); choose a writable folder with --data`,
    { cause: error },
  );
}

function isHeld(pid: number, startTime: string): boolean {
  if (!Number.isInteger(pid) || pid <= 0) return false;
  try {
    process.kill(pid, 0);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EPERM') return false;
  }
  return startTime === readStartTime(pid);
}

/** Returns a process's start time as a boot ID and a clock tick, or an empty string on systems without /proc. */
function readStartTime(pid: number): string {
  try {
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // The name in parentheses may contain spaces. The start time is the 20th field after it.
    return `${boot}/${stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19]}`;
  } catch {
    return '';
  }
}
