import { MongoServerError } from 'mongodb';
import type { Connection } from './connection.ts';

/**
 * Returns the disk space of the primary, or undefined if the role lacks `dbStats` or a hosted server hides the sizes.
 */
export async function readDisk({ db, limit }: Connection) {
  const stats = await db.command({ dbStats: 1, ...limit }).catch((thrown: unknown) => {
    if (thrown instanceof MongoServerError) return undefined;
    throw thrown;
  });
  const [usedBytes, totalBytes] = [Number(stats?.fsUsedSize), Number(stats?.fsTotalSize)];
  return usedBytes >= 0 && totalBytes > 0 ? { freeBytes: totalBytes - usedBytes, totalBytes } : undefined;
}
