import { hash } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { type AuditPosition, ColonnadeError, NEWEST_POSITION } from '@colonnade/contracts';
import { type BlockSearch, readBlocksBackward } from './blocks.ts';
import { type LogSegment, tryParseHeader } from './files.ts';
import { isStartOfStream } from './journal.ts';
import { listSearchableSegments } from './kept-index.ts';
import { readFirstLine } from './line-reader.ts';
import {
  CLOCK_SKEW_MS,
  findJournalLocation,
  findStreamPosition,
  hasReachedPosition,
  type JournalLocation,
} from './position.ts';
import { pickEarlierTimestamp } from './routine-stretches.ts';
import { createRecentOffsetFinder, type TimeMarkCache } from './time-marks.ts';

const CATCH_UP_POLL_MS = 50;

export type NewestEventsSearch<T> = BlockSearch<T> & {
  limit: number;
  /** Also ends the page with the item that brings it to `maxBytes`. */
  size?: { maxBytes: number; measure: (item: T) => number } | undefined;
  /** The previous page's `next` cursor, which stays valid when the log is rotated. */
  after?: string | undefined;
  /** Where to continue if `after` is missing or does not name a file of this log. */
  position?: AuditPosition | undefined;
  withPosition?: boolean | undefined;
  /** The search skips the parts of the log that are older than this time, in epoch milliseconds. */
  sinceMs?: number | undefined;
  timeCache?: TimeMarkCache | undefined;
  /** The time budget. Once it is used up, the search does not start another block. */
  budgetMs: number;
  /** Returns an empty page, whose cursor points to where this page would have begun. */
  isPostponed?: boolean | undefined;
};

export type NewestEventsPage<T> = {
  items: T[];
  /** The number of lines that were left out because they do not match the hash chain. */
  unverified: number;
  /** The earliest time of any event that this page parsed or skipped, matching or not. Empty if there were none. */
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
type LogFile = FileHeader & { name: string; log: string; journal: string };
type Listing = readonly (LogSegment & { log: string })[];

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
    const page = readPage(logPath, listing, search, deadlineMs);
    await Promise.allSettled([page]);
    // Files are read by name, so a rotation may have cut the page short or made it fail. In that case, read it again.
    if (isDeepStrictEqual(listing, await listSearchableSegments(logPath))) return page;
  }
}

async function readPage<T>(
  logPath: string,
  listing: Listing,
  search: NewestEventsSearch<T>,
  deadlineMs: number,
): Promise<NewestEventsPage<T>> {
  const { limit, size, sinceMs = 0 } = search;
  let freeBytes = size?.maxBytes ?? Number.POSITIVE_INFINITY;
  const page: NewestEventsPage<T> = { items: [], unverified: 0, oldest: '' };
  const files = await readHeaders(listing);
  const journals = files.map(({ journal }) => journal);
  const pageStart = await findPageStart(files, search, deadlineMs);
  const buildPositionField = async (location: JournalLocation): Promise<{ position?: AuditPosition }> =>
    search.withPosition
      ? { position: (await findStreamPosition(journals, location)) ?? NEWEST_POSITION }
      : {};
  const stopAt = async ({ id, journal }: LogFile, offset: number) => ({
    ...page,
    next: `${id}.${offset}`,
    ...(await buildPositionField({ journal, offset })),
  });
  const count = files.findIndex(({ journal }) => journal === pageStart?.journal) + 1;
  // Set once the search has come to records that were stored too early.
  let findRecentOffset: Awaited<ReturnType<typeof createRecentOffsetFinder>> | undefined;
  for (const file of files.slice(0, count).reverse()) {
    const end = file.journal === pageStart?.journal ? pageStart.offset : Number.POSITIVE_INFINITY;
    if (search.isPostponed) return stopAt(file, Math.min(end, (await stat(file.journal)).size));
    let recentOffset = await findRecentOffset?.(file);
    const blocks = recentOffset === Number.POSITIVE_INFINITY ? [] : readBlocksBackward(file, end, search);
    for await (const { start, newestNs, logEnd, skippedOldest, readLines } of blocks) {
      if (newestNs > 0n && Number(newestNs / 1_000_000n) < sinceMs - CLOCK_SKEW_MS) {
        findRecentOffset ??= await createRecentOffsetFinder(logPath, sinceMs, search.timeCache);
        recentOffset ??= await findRecentOffset(file);
        if (logEnd <= recentOffset) break;
      }
      page.oldest = pickEarlierTimestamp(page.oldest, skippedOldest);
      for (const { from, line } of (await readLines()).reverse()) {
        if (line === undefined) page.unverified += 1;
        else page.oldest = pickEarlierTimestamp(page.oldest, line.timestamp);
        if (line?.item === undefined) continue;
        page.items.push(line.item);
        freeBytes -= size?.measure(line.item) ?? 0;
        if (page.items.length === limit || freeBytes <= 0) return stopAt(file, from);
      }
      if (performance.now() > deadlineMs) return stopAt(file, start);
    }
    if (findRecentOffset && file !== files[0] && performance.now() > deadlineMs) return stopAt(file, 0);
  }
  const [first] = files;
  if (!search.withPosition || first?.isStart || findRecentOffset) return page;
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
  const cursorFile = files.findLast((file) => file.id === id);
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

/** The files that have a journal, oldest first. */
async function readHeaders(listing: Listing): Promise<LogFile[]> {
  const files: LogFile[] = [];
  for (const { name, log, journal } of listing) {
    const header = journal === undefined ? undefined : await readHeader(journal);
    if (journal !== undefined && header !== undefined) files.push({ ...header, name, log, journal });
  }
  return files;
}

async function readHeader(journal: string): Promise<FileHeader | undefined> {
  const line = await readFirstLine(journal);
  const header = tryParseHeader(line);
  if (line === undefined || header === undefined) return undefined;
  return { id: hash('sha256', line.bytes, 'hex'), head: header.head, isStart: isStartOfStream(header) };
}
