import type { FileHandle } from 'node:fs/promises';
import { clipText, LIMITS } from '@colonnade/contracts';
import { formatRecord, type JournalRecord } from './journal.ts';
import type { ParsedEvent } from './parse-message.ts';
import { readRange } from './scan-file.ts';

/** A run of consecutive routine records in a journal, which a search for other records can skip. */
export type RoutineStretch = {
  /** Byte offsets in the journal. `to` is exclusive. */
  from: number;
  to: number;
  headBefore: string;
  /**
   * The last record of the stretch. Its head depends on every earlier line, so the stretch is unchanged as long as the
   * journal still contains this record.
   */
  last: JournalRecord;
  /** The earliest timestamp of the stretch's events, or an empty string if they have none. */
  oldest: string;
};

/**
 * A cache of each log file's stretches, in order. An uncompressed file's key is its `device:inode`. Entries may be
 * evicted at any time.
 */
export type StretchCache = {
  get(file: string): readonly RoutineStretch[] | undefined;
  set(file: string, stretches: readonly RoutineStretch[]): unknown;
};

/** Returns the part of a cache whose stretches include recurring writes, which only some searches can skip. */
export function selectRecurringStretches(cache: StretchCache): StretchCache {
  return {
    get: (file) => cache.get(`recurring ${file}`),
    set: (file, stretches) => cache.set(`recurring ${file}`, stretches),
  };
}

/** The minimum size of a useful stretch, about 40 records. Anything shorter is as cheap to read as to skip. */
const MIN_STRETCH_BYTES = 4096;

/** Returns the event's timestamp, or an empty string. */
export function getEventTimestamp({ stageTimestamp: timestamp }: ParsedEvent): string {
  return typeof timestamp === 'string' ? clipText(timestamp, LIMITS.auditSearchChars) : '';
}

/** Returns the earlier of two timestamps, ignoring empty ones. */
export function pickEarlierTimestamp(first: string, second: string): string {
  return first === '' || (second !== '' && second < first) ? second : first;
}

/** Appends a stretch to a list, merging it with the last one if they are adjacent in both the journal and the chain. */
export function appendStretch(stretches: RoutineStretch[], next: RoutineStretch): void {
  const previous = stretches.at(-1);
  if (previous?.to !== next.from || previous.last.head !== next.headBefore) {
    stretches.push(next);
    return;
  }
  const { from, headBefore, oldest } = previous;
  const { to, last } = next;
  stretches[stretches.length - 1] = {
    from,
    to,
    headBefore,
    last,
    oldest: pickEarlierTimestamp(oldest, next.oldest),
  };
}

/**
 * Remembers stretches of a file.
 * @param newStretches must be in order and already merged by `appendStretch`
 */
export function cacheStretches(
  cache: StretchCache,
  file: string,
  newStretches: readonly RoutineStretch[],
): void {
  // Drop short stretches, because nearly every write produces one and each addition copies the list. Keep the first and
  // last, which can still grow.
  const useful = newStretches.filter(
    (stretch, i) => isLong(stretch) || i === 0 || i === newStretches.length - 1,
  );
  if (useful.length > 0) cache.set(file, useful.reduce(insertStretch, cache.get(file) ?? []));
}

function isLong({ from, to }: RoutineStretch): boolean {
  return to - from >= MIN_STRETCH_BYTES;
}

function insertStretch(
  stretches: readonly RoutineStretch[],
  added: RoutineStretch,
): readonly RoutineStretch[] {
  const index = stretches.findLastIndex(({ from }) => from < added.to) + 1;
  // The writer or another search has already recorded this range.
  if ((stretches[index - 1]?.to ?? 0) > added.from) return stretches;
  const start = Math.max(0, index - 1);
  const end = index + 1;
  const joined: RoutineStretch[] = [];
  for (const stretch of [...stretches.slice(start, index), added, ...stretches.slice(index, end)])
    appendStretch(joined, stretch);
  // Keep a short stretch only if it includes the one just added, because that one may still grow.
  const keptStretches = joined.filter(
    (stretch) => isLong(stretch) || (stretch.from <= added.from && stretch.to >= added.to),
  );
  return stretches.toSpliced(start, end - start, ...keptStretches);
}

/** A view of one file's known stretches, used by a single search. */
export type FileStretchCache = {
  /** Nothing checks that the files still contain these. */
  all: readonly RoutineStretch[];
  /** Returns the last stretch that begins before this journal offset, provided that the files still contain it. */
  findBefore(end: number): Promise<RoutineStretch | undefined>;
  record(newStretches: readonly RoutineStretch[]): void;
};

export async function openFileStretchCache(
  cache: StretchCache,
  { log, logFile, journalFile }: { log: string; logFile: FileHandle; journalFile: FileHandle },
): Promise<FileStretchCache> {
  const { dev, ino, size, mtimeNs } = await logFile.stat({ bigint: true });
  const isCompressed = log.endsWith('.gz');
  // A compressed log's key includes the size and mtime, because the file never changes and its size can't be checked
  // against the journal.
  const file = isCompressed ? `${dev}:${ino}:${size}:${mtimeNs}` : `${dev}:${ino}`;
  let stretches = cache.get(file) ?? [];
  // Measure the log after reading the cache, because the writer may have added to both in the meantime.
  const logBytes = isCompressed ? Number.POSITIVE_INFINITY : (await logFile.stat()).size;
  let verifiedStretch: RoutineStretch | undefined;
  return {
    all: stretches,
    async findBefore(end) {
      const stretch = stretches.findLast(({ from }) => from < end);
      if (stretch === undefined || stretch === verifiedStretch) return stretch;
      if (stretch.last.end <= logBytes && (await isInJournal(stretch, journalFile))) {
        verifiedStretch = stretch;
        return stretch;
      }
      stretches = [];
      cache.set(file, stretches);
      return undefined;
    },
    record: (newStretches) => cacheStretches(cache, file, newStretches),
  };
}

async function isInJournal({ to, last }: RoutineStretch, journalFile: FileHandle): Promise<boolean> {
  const expected = Buffer.from(formatRecord(last), 'latin1');
  return expected.equals(await readRange(journalFile, to - expected.length, to));
}
