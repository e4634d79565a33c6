import { mkdir, rm, stat, utimes } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';

/** The lock holder sends a heartbeat at this interval, and is presumed dead after `STALE_AFTER_MS` without one. */
const HEARTBEAT_MS = 5_000;
const STALE_AFTER_MS = 60_000;

/**
 * Runs `work` in one process at a time. The lock only avoids duplicate work: two processes may occasionally both hold
 * it, so each must build in its own folder.
 * @param lock a folder that exists while the lock is held
 */
export async function withLock(lock: string, work: () => Promise<void>): Promise<void> {
  for (;;) {
    const isAcquired = await mkdir(lock).then(
      () => true,
      (error: NodeJS.ErrnoException) => {
        if (error.code === 'EEXIST') return false;
        throw error;
      },
    );
    if (isAcquired) break;
    const info = await stat(lock).catch(() => undefined);
    if (info && Date.now() - info.mtimeMs < STALE_AFTER_MS) {
      await delay(250);
      continue;
    }
    await rm(lock, { recursive: true, force: true });
  }
  const heartbeat = setInterval(
    () => void utimes(lock, new Date(), new Date()).catch(() => {}),
    HEARTBEAT_MS,
  );
  try {
    await work();
  } finally {
    clearInterval(heartbeat);
    await rm(lock, { recursive: true, force: true });
  }
}
