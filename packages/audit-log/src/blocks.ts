// Walks one file of a log from its end, a block of journal records at a time.
import type { FileHandle } from 'node:fs/promises';
import { findCandidates } from './candidates.ts';
import { visitVerifiedLines } from './entry-lines.ts';
import {
  findLastEntry,
  type JournalBlock,
  type JournalEntry,
  listEntries,
  toJournalBlock,
} from './journal-block.ts';
import type { Needles } from './needles.ts';
import { type ParsedEvent, parseAuditEvent } from './parse-message.ts';
import {
  appendStretch,
  type FileStretchCache,
  getEventTimestamp,
  openFileStretchCache,
  type RoutineStretch,
  type StretchCache,
} from './routine-stretches.ts';
import { openLogFile, readRange } from './scan-file.ts';

/** How many bytes of a journal are read at a time (about 1,200 records). */
const BLOCK_BYTES = 128 * 1024;
/** Larger blocks suit a search for needles, and a compressed log, which is decompressed from the start for each one. */
const LARGE_BLOCK_BYTES = 16 * BLOCK_BYTES;

export type BlockSearch<T> = {
  /** Maps an event to a result item, or to undefined to leave it out. */
  pick: (event: ParsedEvent) => T | undefined;
  /** Set this only if `pick` ignores all lines without a needle. Most of those are then neither parsed nor verified. */
  needles?: Needles | undefined;
  /** Tells a search for needles which lines are routine, so that it can still verify the others. */
  knownStretches?: StretchCache | undefined;
  /**
   * Set this only if `pick` ignores all routine events. The search then skips known stretches and remembers new ones.
   */
  skip?: { isRoutine: (event: ParsedEvent) => boolean; cache: StretchCache } | undefined;
};

/** The data that a search keeps for a verified line. */
type VerifiedLine<T> = { item: T | undefined; timestamp: string; isRoutine: boolean };
/** `from` is the record's offset in the journal. `line` is undefined if it doesn't match the chain. */
type ExaminedLine<T> = { from: number; line: VerifiedLine<T> | undefined };

/** The records from the journal offset `start` on, and the skipped stretch that follows them. */
type Block<T> = {
  start: number;
  /** When the last record was stored, or 0. */
  newestNs: bigint;
  /** Where the last record's line ends in the log, or 0. */
  logEnd: number;
  skippedOldest: string;
  /** Returns the lines that the search has to examine, oldest first. */
  readLines(): Promise<ExaminedLine<T>[]>;
};

type OpenFile = {
  log: string;
  head: string;
  logFile: FileHandle;
  journalFile: FileHandle;
  stretches: FileStretchCache | undefined;
};

/**
 * @param file `head` is the chain's head at the start of the file
 * @param end the journal offset to start from
 * @throws ColonnadeError `not_found` if the file is missing or damaged
 */
export async function* readBlocksBackward<T>(
  { log, journal, head }: { log: string; journal: string; head: string },
  end: number,
  search: BlockSearch<T>,
): AsyncGenerator<Block<T>> {
  await using journalFile = await openLogFile(journal);
  await using logFile = await openLogFile(log);
  const files = { log, head, logFile, journalFile };
  const file = { ...files, stretches: search.skip && (await openFileStretchCache(search.skip.cache, files)) };
  const needles = log.endsWith('.gz') ? undefined : search.needles;
  const known =
    needles && search.knownStretches && (await openFileStretchCache(search.knownStretches, files));
  let offset = Math.min(end, (await journalFile.stat()).size);
  // Needles didn't help with the records from this offset on.
  let readAllFrom = needles === undefined ? 0 : Number.POSITIVE_INFINITY;
  while (offset > 0) {
    const usesNeedles = needles !== undefined && offset <= readAllFrom;
    const size = usesNeedles || log.endsWith('.gz') ? LARGE_BLOCK_BYTES : BLOCK_BYTES;
    const { block, start, skipped } = await readJournalBlock(file, offset, size);
    const isSampled = usesNeedles && block.bytes.length > BLOCK_BYTES;
    const lines = isSampled
      ? await readCandidateLines(file, block, needles, known?.all ?? [], search)
      : undefined;
    if (isSampled && lines === undefined) {
      readAllFrom = start;
      continue;
    }
    const last = skipped?.last ?? findLastEntry(block)?.record;
    yield {
      start,
      newestNs: last?.storedAtNs ?? 0n,
      logEnd: last?.end ?? 0,
      skippedOldest: skipped?.oldest ?? '',
      readLines: async () => lines ?? readAllLines(file, block, search),
    };
    offset = start;
  }
}

/** Skips the stretch that reaches `end`, if any, and reads the records before it, stopping at the previous stretch. */
async function readJournalBlock(
  { log, head, journalFile, stretches }: OpenFile,
  end: number,
  size: number,
): Promise<{ block: JournalBlock; start: number; skipped: RoutineStretch | undefined }> {
  const nearest = await stretches?.findBefore(end);
  const skipped = nearest !== undefined && nearest.to >= end ? nearest : undefined;
  const to = skipped?.from ?? end;
  // In a compressed log, many small blocks would cost more than a large one.
  const previousStretch = log.endsWith('.gz') ? undefined : await stretches?.findBefore(to);
  const floor = previousStretch?.to ?? 0;
  const from = Math.max(floor, to - size);
  const predecessor = from === floor ? (previousStretch?.last ?? { end: 0, head }) : undefined;
  const block = toJournalBlock(await readRange(journalFile, from, to), from, predecessor);
  return { block, start: from === floor || block.bytes.length === 0 ? from : block.start, skipped };
}

/** Returns undefined if the needles don't help, or if something is damaged and all the lines must be counted. */
async function readCandidateLines<T>(
  file: OpenFile,
  block: JournalBlock,
  needles: Needles,
  stretches: readonly RoutineStretch[],
  search: BlockSearch<T>,
): Promise<ExaminedLine<T>[] | undefined> {
  const entries = await findCandidates(block, file.logFile, needles, stretches);
  if (entries === undefined) return undefined;
  const verified = await readVerifiedLines(file, entries, search);
  if (verified.size < entries.length) return undefined;
  return entries.map((entry) => ({ from: entry.from, line: verified.get(entry) }));
}

async function readAllLines<T>(
  file: OpenFile,
  block: JournalBlock,
  search: BlockSearch<T>,
): Promise<ExaminedLine<T>[]> {
  const entries = listEntries(block);
  const entriesWithLines = entries.filter(({ record }) => record.kind !== 's');
  const verified = await readVerifiedLines(file, entriesWithLines, search);
  file.stretches?.record(groupRoutineStretches(entries, verified));
  return entriesWithLines.map((entry) => ({ from: entry.from, line: verified.get(entry) }));
}

/** Returns the entries whose lines match their hashes. */
async function readVerifiedLines<T>(
  file: OpenFile,
  entries: readonly JournalEntry[],
  { pick, skip }: BlockSearch<T>,
): Promise<Map<JournalEntry, VerifiedLine<T>>> {
  const verified = new Map<JournalEntry, VerifiedLine<T>>();
  await visitVerifiedLines(file, entries, (entry, bytes) => {
    const parsed = parseAuditEvent(bytes);
    const isRoutine = !parsed.ok || skip?.isRoutine(parsed.event) === true;
    verified.set(entry, {
      item: parsed.ok && !isRoutine ? pick(parsed.event) : undefined,
      timestamp: parsed.ok ? getEventTimestamp(parsed.event) : '',
      isRoutine,
    });
  });
  return verified;
}

/**
 * Groups routine records into stretches. Lines that fail verification are excluded, so that every search counts them.
 */
function groupRoutineStretches(
  entries: readonly JournalEntry[],
  verified: ReadonlyMap<JournalEntry, VerifiedLine<unknown>>,
): RoutineStretch[] {
  const stretches: RoutineStretch[] = [];
  for (const entry of entries) {
    const { record, from, to, before } = entry;
    const line = verified.get(entry);
    if (record.kind === 's' || line?.isRoutine)
      appendStretch(stretches, {
        from,
        to,
        headBefore: before.head,
        last: record,
        oldest: line?.timestamp ?? '',
      });
  }
  return stretches;
}
