import { stat } from 'node:fs/promises';
import {
  type LogSegment,
  listReadableLogSegments,
  openJournal,
  type RawLine,
  tryParseHeader,
} from './files.ts';
import { computeNextChainHead, formatRecord, type JournalRecord } from './journal.ts';
import { type LineReader, openLineReader, parseRecordLine, readFirstLine } from './line-reader.ts';
import type { RecordWithOffset } from './position.ts';
import { checkLine } from './verify-segment.ts';

/** An inclusive range of stream sequence numbers, like the one in a gap record. */
export type SequenceRange = { from: number; to: number };

/**
 * The number of lines in a file that do not match its journal. `lines` is undefined if the journal is missing or
 * invalid.
 */
export type SkippedLines = { file: string; lines: number | undefined };

export type ReadablePart = LogSegment & { log: string };

/**
 * Yields the lines of a file that match its journal, each with its record. Changed or added lines are skipped, and
 * reading resumes at the next intact line.
 * @param onSkipped called at the end if lines were skipped. Lines past the last record don't count, because a write may
 * be in progress
 * @param after the record after which to begin, in a file that is not compressed
 * @param isWanted selects the lines to yield. The others are verified too
 */
export async function* readVerifiedLines(
  part: ReadablePart,
  onSkipped: (skipped: SkippedLines) => void,
  after?: RecordWithOffset,
  isWanted: (record: JournalRecord, bytes: Buffer) => boolean = () => true,
): AsyncGenerator<{ record: JournalRecord; bytes: Buffer }> {
  const { name, journal } = part;
  if (journal === undefined) {
    if ((await stat(part.log)).size > 0) onSkipped({ file: name, lines: undefined });
    return;
  }
  const headerLine = await readFirstLine(journal);
  const header = tryParseHeader(headerLine);
  if (headerLine === undefined || header === undefined) return onSkipped({ file: name, lines: undefined });
  const journalStart = after ? after.offset + formatRecord(after).length : headerLine.bytes.length + 1;
  await using records = openLineReader(journal, journalStart);
  await using lines = openLineReader(part.log, after?.end);
  const pending: RawLine[] = [];
  let skipped = 0;
  // The number of consecutive records whose line was not found.
  let unmatchedRecords = 0;
  let { head } = after ?? header;
  for (;;) {
    const record = parseRecordLine(records.take() ?? (await records.read()));
    if (record === undefined) break;
    const previousHead = head;
    head = record.head;
    if (record.kind === 's') continue;
    const matches = (line: RawLine) =>
      line.ended && computeNextChainHead(previousHead, record, line.bytes) === record.head;
    const match = takeLine(lines, pending, matches) ?? (await findLine(lines, pending, matches));
    unmatchedRecords = match.bytes === undefined ? unmatchedRecords + 1 : 0;
    skipped += match.skipped;
    if (match.bytes !== undefined && isWanted(record, match.bytes)) yield { record, bytes: match.bytes };
  }
  if (skipped + unmatchedRecords > 0) onSkipped({ file: name, lines: skipped + unmatchedRecords });
}

type LineMatch = { bytes: Buffer | undefined; skipped: number };

/** Handles the usual case without waiting: the next line is in memory, and it matches. */
function takeLine(
  lines: LineReader,
  pending: RawLine[],
  matches: (line: RawLine) => boolean,
): LineMatch | undefined {
  const line = pending.length === 0 ? lines.take() : undefined;
  if (line === undefined) return undefined;
  if (matches(line)) return { bytes: line.bytes, skipped: 0 };
  pending.push(line);
  return undefined;
}

/**
 * How many lines to look ahead for a record's line. If more lines than this were inserted, the rest of the file is
 * skipped.
 */
const MAX_LOOKAHEAD_LINES = 64;

/**
 * Finds the next line that matches. If none does, the line was changed or removed, and the lines read ahead stay in
 * `pending` for later records.
 */
async function findLine(
  lines: LineReader,
  pending: RawLine[],
  matches: (line: RawLine) => boolean,
): Promise<LineMatch> {
  for (let i = 0; i < MAX_LOOKAHEAD_LINES; i += 1) {
    if (i === pending.length) {
      const next = await lines.read();
      if (next === undefined) break;
      pending.push(next);
    }
    const line = pending[i] as RawLine;
    if (!matches(line)) continue;
    pending.splice(0, i + 1);
    return { bytes: line.bytes, skipped: i };
  }
  return { bytes: undefined, skipped: 0 };
}

/**
 * Reports how well a log matches its journal. `all`: every line in the journal is present, and any later lines are
 * ignored. `beginning`: the log ends early, like a copy made during a write. `else`: the log differs.
 */
export async function compareWithJournal(
  log: string,
  journal: string,
): Promise<'all' | 'beginning' | 'else'> {
  const { header, records } = await openJournal(journal);
  if (header === undefined) return 'else';
  await using lines = openLineReader(log);
  let { head } = header;
  let end = 0;
  let matchedLines = 0;
  for await (const record of records) {
    if (record === undefined) return 'else';
    const line = record.kind === 's' ? undefined : (lines.take() ?? (await lines.read()));
    const what = checkLine(line, record, head, end);
    if (what === 'line_missing' && matchedLines > 0) return 'beginning';
    if (what !== undefined) return 'else';
    if (line !== undefined) matchedLines += 1;
    ({ head, end } = record);
  }
  return 'all';
}

/**
 * Returns the parts of a range that are not in any local file, whether because files were removed, there are gaps, or
 * the log has not caught up yet. An open end of the range is not checked.
 * @param range a `from` of 0 or a `to` of MAX_SAFE_INTEGER is an open end
 * @throws ColonnadeError `not_found`, like findEvents
 */
export async function findMissingSequences(logPath: string, range: SequenceRange): Promise<SequenceRange[]> {
  const coveredRanges: SequenceRange[] = [];
  for (const { journal } of await listReadableLogSegments(logPath)) {
    if (journal !== undefined) coveredRanges.push(...(await readCoveredRanges(journal)));
  }
  coveredRanges.sort((a, b) => a.from - b.from);
  const maxSeq = Math.max(0, ...coveredRanges.map(({ to }) => to));
  let next = range.from === 0 ? (coveredRanges[0]?.from ?? 1) : range.from;
  const last = range.to === Number.MAX_SAFE_INTEGER ? Math.max(maxSeq, next) : range.to;
  const missing: SequenceRange[] = [];
  for (const { from, to } of coveredRanges) {
    if (from > last) break;
    if (from > next) missing.push({ from: next, to: from - 1 });
    next = Math.max(next, to + 1);
  }
  if (next <= last) missing.push({ from: next, to: last });
  return missing;
}

/** Returns the ranges of sequence numbers that a journal accounts for, excluding those that gap records skip. */
async function readCoveredRanges(journal: string): Promise<SequenceRange[]> {
  const coveredRanges: SequenceRange[] = [];
  const { header, records } = await openJournal(journal);
  let previousSeq = header?.seq ?? 0;
  for await (const record of records) {
    if (record === undefined) break;
    const lastRange = coveredRanges.at(-1);
    if (record.kind !== 'g' && lastRange?.to === previousSeq) lastRange.to = record.seq;
    else if (record.kind !== 'g') coveredRanges.push({ from: previousSeq + 1, to: record.seq });
    previousSeq = record.seq;
  }
  return coveredRanges.filter(({ from, to }) => from <= to);
}
