// Keeps a backup from filling a disk that the installation may depend on.
import { statfsSync } from 'node:fs';
import { ColonnadeError } from '@colonnade/contracts';
import { startJob } from '@colonnade/service-kit/jobs';

const MIB = 1024 ** 2;
/** A run stops if it leaves less than this. */
const RESERVE_BYTES = 256 * MIB;
/** The plain backup, its restored copy and the encrypted file. */
const COPIES = 3;
const CHECK_INTERVAL_MS = 200;

function assertFreeBytes(dirs: readonly string[], neededBytes: number): void {
  for (const dir of dirs) {
    const { bavail, bsize } = statfsSync(dir);
    if (bavail * bsize >= neededBytes) continue;
    throw new ColonnadeError(
      'unavailable',
      `not enough space for a backup: ${dir} has ${Math.floor((bavail * bsize) / MIB)} MiB free, and needs ${Math.ceil(neededBytes / MIB)} MiB. Free some space, or see docs/operate/backup.md#pruning-and-disk-space`,
    );
  }
}

/** @throws ColonnadeError `unavailable` unless there is room for a backup like the last one */
export const requireFreeSpace = (dirs: readonly string[], lastBackupBytes: number): void =>
  assertFreeBytes(dirs, COPIES * lastBackupBytes + 2 * RESERVE_BYTES);

export type DiskSpace = { freeBytes: number; totalBytes: number };

/** Counts as `df` does, without the blocks that are reserved for root. */
export function measureDisk(dir: string): DiskSpace {
  const { bavail, bfree, blocks, bsize } = statfsSync(dir);
  return { freeBytes: bavail * bsize, totalBytes: (blocks - bfree + bavail) * bsize };
}

/** @throws ColonnadeError `unavailable` unless a fifth of the disk stays free after `addedBytes` more */
export function requireFifthFree(
  dir: string,
  { freeBytes, totalBytes }: DiskSpace,
  addedBytes: number,
): void {
  const lackingBytes = totalBytes / 5 + addedBytes - freeBytes;
  if (lackingBytes > 0)
    throw new ColonnadeError(
      'unavailable',
      `the backup was skipped, because it would leave less than a fifth of the disk free. Free at least ${Math.ceil(lackingBytes / MIB)} MiB for ${dir}, or mount another disk there`,
    );
}

/** Aborts `signal` if space runs out anyway, because the last backup says little about an unpacked audit log. */
export function monitorFreeSpace(dirs: readonly string[]): Disposable & { signal: AbortSignal } {
  const controller = new AbortController();
  const job = startJob({
    everyMs: CHECK_INTERVAL_MS,
    run: () => assertFreeBytes(dirs, RESERVE_BYTES),
    logFailure: (error) => controller.abort(error),
  });
  return { signal: controller.signal, [Symbol.dispose]: () => void job.stop() };
}
