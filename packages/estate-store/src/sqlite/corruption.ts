import { statSync } from 'node:fs';
import { isCorruption } from './errors.ts';
import type { ReadConnection } from './read-connection.ts';

/**
 * Remembers that SQLite has found the file corrupt, until another file takes its place. Later successes prove nothing,
 * because only the queries that touch a damaged page fail.
 */
export function createCorruptionWatch(path: string) {
  let corruptInode: number | undefined;
  const readInode = () => statSync(path, { throwIfNoEntry: false })?.ino;
  const record = (error: unknown): never => {
    if (isCorruption(error)) corruptInode = readInode();
    throw error;
  };
  return {
    record,
    watchReads: (connection: ReadConnection): ReadConnection => ({
      read: (run) => connection.read(run).catch(record),
      readCached: (key, run) => connection.readCached(key, run).catch(record),
      close: connection.close,
    }),
    isCorrupt: () => corruptInode !== undefined && corruptInode === readInode(),
  };
}
