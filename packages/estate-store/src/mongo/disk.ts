import type { Connection } from './connection.ts';
import { ignoreServerError } from './errors.ts';

/**
 * Returns the disk space of the primary, or undefined if the role lacks `dbStats` or a hosted server hides the sizes.
 */
export async function readDiskSpace({ db, limit }: Connection) {
  const stats = await db.command({ dbStats: 1, ...limit }).catch(ignoreServerError);
  const usedBytes = Number(stats?.fsUsedSize);
  const totalBytes = Number(stats?.fsTotalSize);
  return usedBytes >= 0 && totalBytes > 0 ? { freeBytes: totalBytes - usedBytes, totalBytes } : undefined;
}
