import { stat } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import type { AnchorMatcher } from './compare-anchors.ts';
import { type LogSegment, type RawLine, tryParseHeader } from './files.ts';
import {
  computeNextChainHead,
  type JournalHeader,
  type JournalRecord,
  parseLogRemovalChainHead,
} from './journal.ts';
import { openLineReader, parseRecordLine, readFirstLine } from './line-reader.ts';
import {
  checkHeaderContinuity,
  checkUnreportedRenumbering,
  followsPrevious,
  isOpeningGap,
} from './sequence.ts';
import type { ChainPoint, ChainViolation, LogVerificationResult } from './verification.ts';

/** The state of a verification walk across the files of a log. */
export type VerificationWalkState = {
  /** Where the previous file ended. */
  previousEnd: ChainPoint | undefined;
  /** The start of the first file whose log exists. */
  logStart: (ChainPoint & { file: string }) | undefined;
  /** The first file whose log is missing, if no existing log precedes it. */
  firstMissing: { file: string; line: number; seq: number } | undefined;
  /** The chain heads named by removal records. The remaining log may legitimately begin at any of them. */
  removals: Set<string>;
  anchorCheck: AnchorMatcher;
};

/** The walk's progress within one file. */
type PartProgress = {
  point: ChainPoint;
  /**
   * The number of lines checked so far. `end` and `journalEnd` are the matching byte offsets in the log and the
   * journal.
   */
  lineNumber: number;
  end: number;
  journalEnd: number;
  last: JournalRecord | undefined;
};

/**
 * An active log may have lines whose journal records are not written yet. Verification polls for those records for
 * twice as long as a slow disk takes to write them.
 */
const POLL_MS = 50;
const MAX_POLLS = 60;

/**
 * Verifies one file.
 * @param isActive true for the newest file, where a write may be in progress
 * @returns the point where the file ends, or undefined if there is a problem
 */
export async function verifySegment(
  part: LogSegment,
  isActive: boolean,
  walk: VerificationWalkState,
  result: LogVerificationResult,
): Promise<ChainPoint | undefined> {
  const { previousEnd } = walk;
  const fail = (what: ChainViolation['what'], line: number, seq: number, detail?: string): undefined => {
    result.fault = { file: part.name, line, seq, what, ...(detail === undefined ? {} : { detail }) };
  };
  if (part.journal === undefined)
    return (await needsJournal(part)) ? fail('file_unvouched', 0, 0) : previousEnd;
  const first = await readFirstLine(part.journal);
  const header = tryParseHeader(first);
  if (first === undefined || header === undefined) return fail('journal_broken', 0, 0);
  const violationKind = checkHeaderContinuity(previousEnd, header);
  if (violationKind !== undefined) return fail(violationKind, 0, header.seq);
  const { head, seq, stream, stored_at_ns } = header;
  const point: ChainPoint = { head, seq, stream, storedAtNs: BigInt(stored_at_ns) };
  walk.anchorCheck.compare(point, { file: part.name, line: 0 }, true);
  if (part.log === undefined) result.withoutLog.push(part.name);
  else walk.logStart ??= { ...point, file: part.name };
  const progress: PartProgress = {
    point,
    lineNumber: 0,
    end: 0,
    journalEnd: first.bytes.length + 1,
    last: undefined,
  };
  let initialSize: number | undefined;
  for (let polls = 0; ; polls += 1) {
    const violationKind = await walkRecords(
      { ...part, journal: part.journal, isActive },
      header,
      progress,
      walk,
      result,
    );
    if (violationKind !== undefined) return fail(violationKind, progress.lineNumber, progress.point.seq);
    const size = isActive && part.log !== undefined ? (await stat(part.log)).size : progress.end;
    if (size < progress.end) return fail('line_missing', progress.lineNumber, progress.point.seq);
    // Everything that was in the log on the first pass now has a journal record or has been truncated.
    if ((size === progress.end || progress.end >= (initialSize ?? size + 1)) && progress.last?.kind !== 'p')
      break;
    initialSize ??= size;
    if (polls === MAX_POLLS)
      return fail(
        'line_added',
        progress.lineNumber + 1,
        progress.point.seq,
        'the journal has no record of it yet',
      );
    await sleep(POLL_MS);
  }
  // An empty file has no record to report a change of numbering, so the next file must report it.
  return progress.last === undefined ? (previousEnd ?? progress.point) : progress.point;
}

type WalkedPart = LogSegment & { journal: string; isActive: boolean };

/**
 * Continues the walk to the end of the journal.
 * @returns the first problem, if any, with `progress` pointing to its line
 */
async function walkRecords(
  part: WalkedPart,
  header: JournalHeader,
  progress: PartProgress,
  walk: VerificationWalkState,
  result: LogVerificationResult,
): Promise<ChainViolation['what'] | undefined> {
  await using records = openLineReader(part.journal, progress.journalEnd);
  await using lines = part.log === undefined ? undefined : openLineReader(part.log, progress.end);
  for (let next = await records.read(); next !== undefined; next = records.take() ?? (await records.read())) {
    const record = parseRecordLine(next);
    if (record === undefined)
      return part.isActive && (await records.read()) === undefined ? undefined : 'journal_broken';
    const hasLine = lines !== undefined && record.kind !== 's';
    const line = hasLine ? (lines.take() ?? (await lines.read())) : undefined;
    const violationKind = verifyRecord(part, record, line, header, progress, walk, result);
    if (violationKind !== undefined) return violationKind;
    progress.journalEnd += next.bytes.length + 1;
  }
  if (part.isActive || (await lines?.read()) === undefined) return undefined;
  progress.lineNumber += 1;
  return 'line_added';
}

function verifyRecord(
  part: WalkedPart,
  record: JournalRecord,
  line: RawLine | undefined,
  header: JournalHeader,
  progress: PartProgress,
  walk: VerificationWalkState,
  result: LogVerificationResult,
): ChainViolation['what'] | undefined {
  const { point, last } = progress;
  const previousSeq = point.seq;
  const isFirstRecord = last === undefined;
  if (record.kind !== 's') progress.lineNumber += 1;
  progress.point = { ...point, seq: record.seq };
  const isLogMissing = part.log === undefined && record.kind !== 's';
  const what = isLogMissing ? undefined : checkLine(line, record, point.head, progress.end);
  if (what !== undefined) return what;
  if (isLogMissing && !acceptMissingLog(part, progress, walk)) return 'file_missing';
  if (line !== undefined) result.lines += 1;
  const numberingViolation = isFirstRecord
    ? checkUnreportedRenumbering(walk.previousEnd, header, record)
    : undefined;
  if (numberingViolation !== undefined) return numberingViolation;
  const text = record.kind === 'g' ? line?.bytes.toString('utf8') : undefined;
  if (!followsPrevious(previousSeq, last, record, text)) return 'sequence_jump';
  const skipsSequences = record.kind === 'g' && record.seq > previousSeq;
  if (skipsSequences) walk.anchorCheck.recordGap(point, record.seq);
  const keptFrom = text === undefined ? undefined : parseLogRemovalChainHead(text);
  if (keptFrom !== undefined) walk.removals.add(keptFrom);
  if (isFirstRecord && isOpeningGap(header, record)) {
    walk.anchorCheck.recordStart(point);
    if (text !== undefined && point.seq > 0)
      result.earlier = text.includes('file_gone') ? 'deleted' : 'elsewhere';
  }
  progress.last = record;
  progress.end = record.end;
  progress.point = { ...point, seq: record.seq, head: record.head, storedAtNs: record.storedAtNs };
  // A file's opening record or a gap record may share its sequence number with an earlier record, so an anchor with
  // that number need not match here.
  const location = { file: part.name, line: progress.lineNumber };
  if (record.kind !== 'p')
    walk.anchorCheck.compare(progress.point, location, skipsSequences || record.seq === header.seq);
  return undefined;
}

/**
 * Whether a missing log could be one of the oldest files, which the sink removes before their journals. The walk later
 * checks that the sink recorded the removal.
 */
function acceptMissingLog(
  { name, isActive }: WalkedPart,
  { lineNumber, point }: PartProgress,
  walk: VerificationWalkState,
): boolean {
  if (walk.logStart !== undefined || isActive) return false;
  walk.firstMissing ??= { file: name, line: lineNumber, seq: point.seq };
  return true;
}

/**
 * Checks the next line of a log against its journal record.
 * @param line undefined at the end of the log, or if the record has no line
 */
export function checkLine(
  line: RawLine | undefined,
  record: JournalRecord,
  head: string,
  end: number,
): ChainViolation['what'] | undefined {
  if (record.kind === 's') return record.head === head && record.end === end ? undefined : 'journal_broken';
  if (!line?.ended) return 'line_missing';
  if (computeNextChainHead(head, record, line.bytes) !== record.head) return 'line_changed';
  return record.end === end + line.bytes.length + 1 ? undefined : 'journal_broken';
}

/**
 * Whether a log without a journal is a problem. An empty one is not, because the sink creates each log just before its
 * journal.
 */
async function needsJournal({ log }: LogSegment): Promise<boolean> {
  return log !== undefined && (await stat(log)).size > 0;
}
