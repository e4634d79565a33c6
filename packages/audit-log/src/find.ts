import { stat } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { ColonnadeError } from '@colonnade/contracts';
import { getLogFileNames } from './files.ts';
import type { JournalRecord } from './journal.ts';
import { listSearchableSegments, readLogLayout } from './kept-index.ts';
import { isSegmentOlderThan, readLatestTimesCache } from './latest-times.ts';
import { hasNeedle } from './needles.ts';
import { findNewestEvents } from './newest-first.ts';
import { findSkippableOldLines } from './old-lines.ts';
import { type ParsedEvent, parseAuditEvent } from './parse-message.ts';
import { type AuditLogQuery, buildQueryNeedles, createEventMatcher, parseOptionalTime } from './query.ts';
import { findRenamedPillars } from './renames.ts';
import {
  type ReadablePart,
  readVerifiedLines,
  type SequenceRange,
  type SkippedLines,
} from './verified-lines.ts';

export type FindEventsOptions = {
  /** Limits the search to these stream sequence numbers. */
  range?: SequenceRange | undefined;
  /** Limits the search to files modified since this time, in epoch milliseconds. */
  writtenSinceMs?: number | undefined;
  /** Called once for each file with lines that its journal does not cover. Those lines are left out of the results. */
  onSkipped?: (skipped: SkippedLines) => void;
};

/**
 * Yields the matching events of a JSON log, oldest first, including those in rotated and compressed files. Skips lines
 * that are not events or do not match the journal. With `since`, older lines may not be verified. A name
 * also matches a pillar's records from before and after a rename.
 * @throws ColonnadeError `not_found` if there is no log, or one of its files is damaged or disappears
 */
export async function* findEvents(
  logPath: string,
  query: AuditLogQuery,
  { range, writtenSinceMs, onSkipped = () => {} }: FindEventsOptions = {},
): AsyncGenerator<{ file: string; line: string; event: ParsedEvent }> {
  const sinceMs = parseOptionalTime(query.since);
  const { matches, needles } = await prepareSearch(logPath, query);
  const isWanted = (record: JournalRecord, bytes: Buffer) =>
    (range === undefined || isInRange(record, range)) && (needles === undefined || hasNeedle(bytes, needles));
  const parts = await listSearchableSegments(logPath);
  const latestTimes = sinceMs === undefined ? {} : await readLatestTimesCache(getLogFileNames(logPath));
  async function* readWantedLines(part: ReadablePart) {
    if (writtenSinceMs !== undefined && (await stat(part.log)).mtimeMs < writtenSinceMs) return;
    if (sinceMs !== undefined && (await isSegmentOlderThan(part, latestTimes, sinceMs))) return;
    const oldLines = sinceMs === undefined ? undefined : await findSkippableOldLines(part, sinceMs);
    if (oldLines !== 'all') yield* readVerifiedLines(part, onSkipped, oldLines, isWanted);
  }
  for (const part of parts) {
    try {
      await using lines = readWantedLines(part);
      let line = await lines.next();
      // The file is open now, so only an earlier rotation can have put another file under its name.
      const successors = part.log === logPath ? await listSuccessors(part, parts) : [];
      parts.push(...successors);
      if (successors.length > 0) continue;
      for (; !line.done; line = await lines.next()) {
        const parsed = parseAuditEvent(line.value.bytes);
        if (parsed.ok && matches(parsed.event))
          yield { file: part.name, line: parsed.text, event: parsed.event };
      }
    } catch (error) {
      if (!isMissingFileError(error)) throw error;
      const message = `${part.name} disappeared during the search, probably because audit-sink rotated the log. The results are incomplete, so run the command again`;
      throw new ColonnadeError('not_found', message, { cause: error });
    }
  }
}

/**
 * Whether any event matches. This is faster than `findEvents`, because it verifies only the lines that may match.
 * @throws the same errors as `findNewestEvents`
 */
export async function hasMatchingEvent(logPath: string, query: AuditLogQuery): Promise<boolean> {
  const { matches, needles } = await prepareSearch(logPath, query);
  const { items } = await findNewestEvents(logPath, {
    pick: (event) => matches(event) || undefined,
    needles,
    limit: 1,
    sinceMs: parseOptionalTime(query.since),
    budgetMs: Number.POSITIVE_INFINITY,
  });
  return items.length > 0;
}

async function prepareSearch(logPath: string, query: AuditLogQuery) {
  const { name, since, anyCase } = query;
  const sinceMs = parseOptionalTime(since);
  const aliases = name ? await findRenamedPillars(logPath, name, { sinceMs, anyCase }) : undefined;
  return { matches: createEventMatcher(query, aliases), needles: buildQueryNeedles(query, aliases) };
}

/** If the active file has been rotated since it was listed, returns it under its new name, and the files after it. */
async function listSuccessors(
  active: ReadablePart,
  listed: readonly ReadablePart[],
): Promise<ReadablePart[]> {
  const searched = new Set(listed.filter(({ log }) => log !== active.log).map(({ name }) => name));
  const remaining = (await readLogLayout(active.log)).full.filter(({ name }) => !searched.has(name));
  return isDeepStrictEqual(remaining, [active]) ? [] : remaining;
}

function isMissingFileError(error: unknown): boolean {
  const cause = error instanceof ColonnadeError ? error.cause : error;
  return (cause as NodeJS.ErrnoException | undefined)?.code === 'ENOENT';
}

/** Whether a record is in the range. Gap records never are, because they did not come from the stream. */
function isInRange({ kind, seq }: JournalRecord, { from, to }: SequenceRange): boolean {
  return kind !== 'g' && seq >= from && seq <= to;
}
