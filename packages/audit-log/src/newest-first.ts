import { hash } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { type AuditPosition, ColonnadeError, NEWEST_POSITION } from '@colonnade/contracts';
import { type LogSegment, readRawLines, tryParseHeader } from './files.ts';
import { listSearchableSegments } from './kept-index.ts';
import { computeNextChainHead, type JournalRecord, parseRecord } from './journal.ts';
import { type ParsedEvent, parseAuditEvent } from './parse-message.ts';
import {
  findJournalLocation,
  findStreamPosition,
  hasReachedPosition,
  type JournalLocation,
} from './position.ts';
import {
  appendStretch,
  type FileStretchCache,
  getEventTimestamp,
  openFileStretchCache,
  pickEarlierTimestamp,
  type RoutineStretch,
  type StretchCache,
} from './routine-stretches.ts';

/** How many bytes of a journal are read at a time (about 1,200 records). */
const BLOCK_BYTES = 128 * 1024;
/** Compressed logs use larger blocks, because each block requires decompressing the file from the start. */
const COMPRESSED_BLOCK_BYTES = 16 * BLOCK_BYTES;
/** Clocks differ between hosts, so a record may appear to have been stored up to this long before its timestamp. */
const CLOCK_SKEW_MS = 300_000;
const CATCH_UP_POLL_MS = 50;

export type NewestEventsSearch<T> = {
  /** Maps an event to a result item, or to undefined to leave it out. */
  pick: (event: ParsedEvent) => T | undefined;
  limit: number;
  /** The previous page's `next` cursor, which stays valid when the log is rotated. */
  after?: string | undefined;
  /** Where to continue if `after` is missing or does not name a file of this log. */
  position?: AuditPosition | undefined;
  withPosition?: boolean | undefined;
  /** The search stops at records older than this time, in epoch milliseconds. */
  sinceMs?: number | undefined;
  /** The time budget. Once it is used up, the search does not start another block. */
  budgetMs: number;
  /**
   * Set this only if `pick` ignores all routine events. The search then skips known stretches and remembers new ones.
   */
  skip?: { isRoutine: (event: ParsedEvent) => boolean; cache: StretchCache } | undefined;
};

export type NewestEventsPage<T> = {
  items: T[];
  /** The number of lines that were left out because they do not match the hash chain. */
  unverified: number;
  /** The earliest time of any event that this page scanned, matching or not. Empty if there were none. */
  oldest: string;
  next?: string;
  /**
   * Where to resume the search in another log of the same stream. Present only if `withPosition` was set. If `next` is
   * absent, this log has no more results.
   */
  position?: AuditPosition;
};

type FileHeader = {
  /** Identifies the file in cursors. It is the hash of the header, so it survives renaming. */
  id: string;
  /** The chain's head at the start of the file. An empty file shares it with the next file. */
  head: string;
  /** Whether the file begins with the first record of the stream. */
  isStart: boolean;
};
type LogFile = FileHeader & { log: string; journal: string };
type SearchedFile = LogFile & { stretches: FileStretchCache | undefined };
type Listing = readonly (LogSegment & { log: string })[];
type PreviousRecord = Pick<JournalRecord, 'end' | 'head'>;
/** A journal record with its byte range in the journal and the preceding record. */
type JournalEntry = { record: JournalRecord; from: number; to: number; before: PreviousRecord };
/** The entries that start at byte `start`, and the skipped stretch that follows them. */
type Block = {
  part: SearchedFile;
  start: number;
  entries: JournalEntry[];
  skipped: RoutineStretch | undefined;
};
/** The data that a search keeps for a verified line. */
type VerifiedLine<T> = { item: T | undefined; timestamp: string; isRoutine: boolean };

/**
 * Returns one page of a JSON log's events, newest first, reading only as far back as the page needs.
 * @throws ColonnadeError `not_found` (no log, or a damaged file) | `unprocessable` (the file that `after` names is
 * gone) | `unavailable` (the log has not reached `position` yet)
 */
export async function findNewestEvents<T>(
  logPath: string,
  search: NewestEventsSearch<T>,
): Promise<NewestEventsPage<T>> {
  const deadlineMs = performance.now() + search.budgetMs;
  for (;;) {
    const listing = await listSearchableSegments(logPath);
    const page = readPage(listing, search, deadlineMs);
    await Promise.allSettled([page]);
    // Files are read by name, so a rotation may have cut the page short or made it fail. In that case, read it again.
    if (isDeepStrictEqual(listing, await listSearchableSegments(logPath))) return page;
  }
}

async function readPage<T>(
  listing: Listing,
  search: NewestEventsSearch<T>,
  deadlineMs: number,
): Promise<NewestEventsPage<T>> {
  const { limit, sinceMs = 0, skip } = search;
  const page: NewestEventsPage<T> = { items: [], unverified: 0, oldest: '' };
  const files = await readHeaders(listing);
  const journals = files.map(({ journal }) => journal);
  const pageStart = await findPageStart(files, search, deadlineMs);
  const buildPositionField = async (location: JournalLocation): Promise<{ position?: AuditPosition }> =>
    search.withPosition
      ? { position: (await findStreamPosition(journals, location)) ?? NEWEST_POSITION }
      : {};
  const stopAt = async ({ id, journal }: SearchedFile, offset: number) => ({
    ...page,
    next: `${id}.${offset}`,
    ...(await buildPositionField({ journal, offset })),
  });
  for await (const { part, start, entries, skipped } of readBlocks(files, pageStart, skip?.cache)) {
    const newestNs = (skipped?.last ?? entries.at(-1)?.record)?.storedAtNs ?? 0n;
    if (newestNs > 0n && Number(newestNs / 1_000_000n) < sinceMs - CLOCK_SKEW_MS) return page;
    page.oldest = pickEarlierTimestamp(page.oldest, skipped?.oldest ?? '');
    const entriesWithLines = entries.filter(({ record }) => record.kind !== 's');
    const verified = await readVerifiedLines(part.log, entriesWithLines, search);
    part.stretches?.record(groupRoutineStretches(entries, verified));
    for (const entry of entriesWithLines.reverse()) {
      const line = verified.get(entry);
      if (line === undefined) page.unverified += 1;
      else page.oldest = pickEarlierTimestamp(page.oldest, line.timestamp);
      if (line?.item !== undefined) page.items.push(line.item);
      if (page.items.length === limit) return stopAt(part, entry.from);
    }
    if (performance.now() > deadlineMs) return stopAt(part, start);
  }
  const [first] = files;
  if (!search.withPosition || first?.isStart) return page;
  if (first === undefined || pageStart === undefined)
    return { ...page, position: search.position ?? NEWEST_POSITION };
  return { ...page, ...(await buildPositionField({ journal: first.journal, offset: 0 })) };
}

/** Finds where the page begins. Returns undefined if the log does not go back that far. */
async function findPageStart(
  files: readonly LogFile[],
  { after, position }: Pick<NewestEventsSearch<unknown>, 'after' | 'position'>,
  deadlineMs: number,
): Promise<JournalLocation | undefined> {
  const [, id, offset] = /^([0-9a-f]{64})\.(\d{1,15})$/u.exec(after ?? '') ?? [];
  // Cursors from earlier releases identify the file by its head.
  const cursorFile = files.findLast((file) => file.id === id || file.head === id);
  if (cursorFile !== undefined) return { journal: cursorFile.journal, offset: Number(offset) };
  if (after !== undefined && position === undefined)
    throw new ColonnadeError(
      'unprocessable',
      'cursor: it points to a file that is not in the audit log; start the search again',
    );
  const journals = files.map(({ journal }) => journal);
  const journal = journals.at(-1);
  if (journal === undefined) return undefined;
  if (position === undefined || position === NEWEST_POSITION)
    return { journal, offset: Number.POSITIVE_INFINITY };
  while (!(await hasReachedPosition(journals, position))) {
    if (performance.now() > deadlineMs)
      throw new ColonnadeError('unavailable', 'the audit log is still catching up; try again shortly');
    await sleep(CATCH_UP_POLL_MS);
  }
  return findJournalLocation(journals, position);
}

async function* readBlocks(
  files: readonly LogFile[],
  pageStart: JournalLocation | undefined,
  cache: StretchCache | undefined,
): AsyncGenerator<Block> {
  const count = files.findIndex(({ journal }) => journal === pageStart?.journal) + 1;
  for (const file of files.slice(0, count).reverse()) {
    let end = (await stat(file.journal)).size;
    if (file.journal === pageStart?.journal) end = Math.min(end, pageStart.offset);
    const part = { ...file, stretches: cache && (await openFileStretchCache(cache, file)) };
    while (end > 0) {
      const block = await readBlock(part, end);
      end = block.start;
      yield block;
    }
  }
}

/** The files that have a journal, oldest first. */
async function readHeaders(listing: Listing): Promise<LogFile[]> {
  const files: LogFile[] = [];
  for (const { log, journal } of listing) {
    const header = journal === undefined ? undefined : await readHeader(journal);
    if (journal !== undefined && header !== undefined) files.push({ ...header, log, journal });
  }
  return files;
}

async function readHeader(journal: string): Promise<FileHeader | undefined> {
  for await (const line of readRawLines(journal)) {
    const header = tryParseHeader(line);
    const isStart = header?.seq === 0 && header.previous === '';
    return header && { id: hash('sha256', line.bytes, 'hex'), head: header.head, isStart };
  }
  return undefined;
}

/** Skips the stretch that reaches `end`, if any, and reads the entries before it, stopping at the previous stretch. */
async function readBlock(part: SearchedFile, end: number): Promise<Block> {
  const nearest = await part.stretches?.findBefore(end);
  const skipped = nearest !== undefined && nearest.to >= end ? nearest : undefined;
  const to = skipped?.from ?? end;
  const isCompressed = part.log.endsWith('.gz');
  // In a compressed log, many small blocks would cost more than a large one.
  const previousStretch = isCompressed ? undefined : await part.stretches?.findBefore(to);
  const floor = previousStretch?.to ?? 0;
  const from = to - (isCompressed ? COMPRESSED_BLOCK_BYTES : BLOCK_BYTES);
  if (from <= floor) {
    const entries = await readEntries(
      part.journal,
      floor,
      to,
      previousStretch?.last ?? { end: 0, head: part.head },
    );
    return { part, start: floor, entries, skipped };
  }
  const entries = await readEntries(part.journal, from, to, undefined);
  return { part, start: entries[0]?.from ?? from, entries, skipped };
}

/**
 * @param predecessor the record that ends at `from`. If it is undefined, the first complete record that is read serves only
 * as the predecessor of the second
 */
async function readEntries(
  journal: string,
  from: number,
  to: number,
  predecessor: PreviousRecord | undefined,
): Promise<JournalEntry[]> {
  const entries: JournalEntry[] = [];
  let before = predecessor;
  let offset = from;
  for await (const { bytes, ended } of readRawLines(journal, from)) {
    if (offset >= to || !ended) break;
    const record = parseRecord(bytes.toString('latin1'));
    const nextOffset = offset + bytes.length + 1;
    if (record !== undefined && before !== undefined)
      entries.push({ record, from: offset, to: nextOffset, before });
    before = record ?? before;
    offset = nextOffset;
  }
  return entries;
}

/** Returns the entries whose lines match their hashes. */
async function readVerifiedLines<T>(
  log: string,
  entries: readonly JournalEntry[],
  { pick, skip }: NewestEventsSearch<T>,
): Promise<Map<JournalEntry, VerifiedLine<T>>> {
  const verified = new Map<JournalEntry, VerifiedLine<T>>();
  if (entries.length === 0) return verified;
  const byStart = new Map(entries.map((entry) => [entry.before.end, entry]));
  const end = entries.at(-1)?.record.end ?? 0;
  let offset = log.endsWith('.gz') ? 0 : (entries[0]?.before.end ?? 0);
  for await (const { bytes } of readRawLines(log, offset)) {
    if (offset >= end) break;
    const entry = byStart.get(offset);
    offset += bytes.length + 1;
    if (
      entry === undefined ||
      computeNextChainHead(entry.before.head, entry.record, bytes) !== entry.record.head
    )
      continue;
    const parsed = parseAuditEvent(bytes);
    if (!parsed.ok) {
      verified.set(entry, { item: undefined, timestamp: '', isRoutine: true });
      continue;
    }
    const isRoutine = skip?.isRoutine(parsed.event) === true;
    verified.set(entry, {
      item: isRoutine ? undefined : pick(parsed.event),
      timestamp: getEventTimestamp(parsed.event),
      isRoutine,
    });
  }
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
