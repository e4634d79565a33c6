import type { JournalHeader, JournalRecord } from './journal.ts';
import { parseAuditEvent } from './parse-message.ts';
import type { ChainPoint } from './verification.ts';

/** Checks that a file continues the previous one: the heads match, and no sequence number is skipped. */
export function checkHeaderContinuity(
  before: ChainPoint | undefined,
  header: JournalHeader,
): 'chain_broken' | 'sequence_jump' | undefined {
  if (before === undefined) return undefined;
  if (before.head !== header.head) return 'chain_broken';
  return before.stream === header.stream && header.seq > before.seq ? 'sequence_jump' : undefined;
}

/** Checks a file's first record, which must report any change of stream or numbering since the previous file. */
export function checkUnreportedRenumbering(
  before: ChainPoint | undefined,
  header: JournalHeader,
  { kind }: JournalRecord,
): 'numbering_changed' | undefined {
  const isSameNumbering =
    before === undefined || (before.stream === header.stream && before.seq === header.seq);
  return isSameNumbering || kind === 'g' ? undefined : 'numbering_changed';
}

/** Whether this is the gap record that opens the very first file and accounts for earlier records. */
export function isOpeningGap(header: JournalHeader, { kind, seq }: JournalRecord): boolean {
  return header.previous === '' && kind === 'g' && seq === header.seq;
}

/**
 * Whether a record correctly follows the previous one. Every stream sequence number must be an event, be skipped (`s`),
 * or fall within the range of a gap record.
 * @param line the record's line in the log, or undefined if the log file is missing
 */
export function followsPrevious(
  previousSeq: number,
  last: JournalRecord | undefined,
  { kind, seq }: JournalRecord,
  line: string | undefined,
): boolean {
  if (last?.kind === 'p') return seq === previousSeq && (kind === 'e' || kind === 'p');
  if (kind === 's') return seq > previousSeq;
  if (kind !== 'g') return seq === previousSeq + 1;
  if (seq < previousSeq) return false;
  return (
    line === undefined || isGapLine(line, seq > previousSeq ? { from: previousSeq + 1, to: seq } : undefined)
  );
}

/**
 * Whether a line is a gap record for the given range.
 * @param range undefined to accept any range, as for a record about the file itself
 */
function isGapLine(line: string, range: { from: number; to: number } | undefined): boolean {
  const parsed = parseAuditEvent(Buffer.from(line));
  // The legacy line format does not include the range.
  if (!parsed.ok) return line.includes(' method="gap" ');
  const { verb, objectRef } = parsed.event;
  const { name } = (objectRef ?? {}) as Record<string, unknown>;
  return verb === 'gap' && (range === undefined || name === `${range.from}-${range.to}`);
}
