// After a wrong date, old-looking records can follow recent ones. A search that reads backward therefore stops only
// where the timestamps themselves prove that nothing before is recent enough.
import { stat } from 'node:fs/promises';
import { getLogFileNames, isUnreadableFileError } from './files.ts';
import { isSegmentOlderThan, readLatestTimesCache } from './latest-times.ts';
import { findOffsetByTimestamp } from './old-lines.ts';
import { readLastRecord } from './position.ts';

/** No line before the next mark is dated after `latestMs`. */
type TimeMark = { offset: number; latestMs: number };
/** `resumeAt` is the offset of the last timestamp in the file's first `size` bytes. */
type FileMarks = { marks: readonly TimeMark[]; size: number; resumeAt: number };

/** Remembers each file's times between searches. Entries may be evicted at any time. */
export type TimeMarkCache = {
  get(file: string): FileMarks | undefined;
  set(file: string, marks: FileMarks): unknown;
};

/** `id` tells apart two files that had the same inode. */
type LogFile = { id: string; name: string; log: string; journal: string };

const MARK_SPACING_BYTES = 64 * 1024;

/** Creates a function that returns the offset before which all lines of a file are older, or infinity if all are. */
export async function createRecentOffsetFinder(
  logPath: string,
  sinceMs: number,
  cache: TimeMarkCache | undefined,
): Promise<(file: LogFile) => Promise<number>> {
  const latestTimes = await readLatestTimesCache(getLogFileNames(logPath));
  return async (file) => {
    if (await isSegmentOlderThan(file, latestTimes, sinceMs)) return Number.POSITIVE_INFINITY;
    try {
      const marks = await readTimeMarks(file, cache);
      return marks.find(({ latestMs }) => latestMs >= sinceMs)?.offset ?? Number.POSITIVE_INFINITY;
    } catch (error) {
      if (!isUnreadableFileError(error)) throw error;
      // A damaged file must not break the searches of later periods, so go by its journal.
      const last = await readLastRecord(file.journal);
      return last !== undefined && last.storedAtNs < sinceMs * 1e6 ? Number.POSITIVE_INFINITY : 0;
    }
  };
}

async function readTimeMarks({ id, log }: LogFile, cache: TimeMarkCache | undefined) {
  const { ino, size } = await stat(log);
  const key = `${id}:${ino}`;
  const cached = cache?.get(key);
  if (cached?.size === size) return cached.marks;
  const previous = cached !== undefined && cached.size < size && !log.endsWith('.gz') ? cached : undefined;
  const marks = [...(previous?.marks ?? [])];
  let resumeAt = previous?.resumeAt ?? 0;
  const addTime = (latestMs: number, offset: number) => {
    const last = marks.at(-1);
    resumeAt = offset;
    if (Number.isNaN(latestMs) || latestMs <= (last?.latestMs ?? 0)) return false;
    if (last === undefined || offset - last.offset >= MARK_SPACING_BYTES) marks.push({ offset, latestMs });
    else marks[marks.length - 1] = { offset: last.offset, latestMs };
    return false;
  };
  const unusualOffset = await findOffsetByTimestamp(log, addTime, resumeAt);
  if (Number.isFinite(unusualOffset)) addTime(Number.POSITIVE_INFINITY, unusualOffset);
  cache?.set(key, { marks, size, resumeAt });
  return marks;
}
