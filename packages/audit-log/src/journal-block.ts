import { type JournalRecord, parseRecord } from './journal.ts';

export type PreviousRecord = Pick<JournalRecord, 'end' | 'head'>;
/** A journal record with its byte range in the journal and the preceding record. */
export type JournalEntry = { record: JournalRecord; from: number; to: number; before: PreviousRecord };

/** A part of a journal in memory. It holds only complete lines, and `before` precedes the first of them. */
export type JournalBlock = { bytes: Buffer; start: number; before: PreviousRecord };

const NEWLINE = 0x0a;

/**
 * @param start the offset of `bytes` in the journal
 * @param predecessor the record that ends at `start`. If it is undefined, the first complete record serves only as the
 * predecessor of the second
 */
export function toJournalBlock(
  bytes: Buffer,
  start: number,
  predecessor: PreviousRecord | undefined,
): JournalBlock {
  const end = bytes.lastIndexOf(NEWLINE) + 1;
  let before = predecessor;
  // Skip the header.
  let offset = start === 0 ? bytes.indexOf(NEWLINE) + 1 : 0;
  while (before === undefined && offset < end) {
    const lineEnd = bytes.indexOf(NEWLINE, offset);
    before = parseRecord(bytes.toString('latin1', offset, lineEnd));
    offset = lineEnd + 1;
  }
  if (before === undefined) return { bytes: Buffer.alloc(0), start, before: { end: 0, head: '' } };
  return { bytes: bytes.subarray(offset, end), start: start + offset, before };
}

/** Returns the entries that begin in a range of the journal. `from` must not be in the middle of a record. */
export function listEntries(
  block: JournalBlock,
  from = block.start,
  to = Number.POSITIVE_INFINITY,
): JournalEntry[] {
  const { bytes, start } = block;
  const entries: JournalEntry[] = [];
  let before = findPrevious(block, from - start);
  for (let offset = from - start; offset < Math.min(bytes.length, to - start);) {
    const next = bytes.indexOf(NEWLINE, offset) + 1;
    const record = parseRecord(bytes.toString('latin1', offset, next - 1));
    if (record !== undefined && before !== undefined)
      entries.push({ record, from: start + offset, to: start + next, before });
    before = record ?? before;
    offset = next;
  }
  return entries;
}

/** Returns undefined if the block is empty, or its last record is damaged. */
export function findLastEntry(block: JournalBlock): JournalEntry | undefined {
  const { bytes, start } = block;
  return listEntries(block, start + findLineStart(bytes, bytes.length - 1))[0];
}

/** Finds the entry whose line includes a byte of the log. Returns undefined if the journal is damaged. */
export function findEntryAt(block: JournalBlock, logOffset: number): JournalEntry | undefined {
  const { bytes, start } = block;
  let low = 0;
  let high = bytes.length;
  while (low < high) {
    const offset = findLineStart(bytes, (low + high) >>> 1);
    const next = bytes.indexOf(NEWLINE, offset) + 1;
    const record = parseRecord(bytes.toString('latin1', offset, next - 1));
    if (record === undefined) return undefined;
    if (record.end > logOffset) high = offset;
    else low = next;
  }
  const [entry] = listEntries(block, start + low, start + low + 1);
  return entry?.record.kind === 's' ? undefined : entry;
}

function findPrevious({ bytes, before }: JournalBlock, offset: number): PreviousRecord | undefined {
  if (offset === 0) return before;
  return parseRecord(bytes.toString('latin1', findLineStart(bytes, offset - 1), offset - 1));
}

function findLineStart(bytes: Buffer, offset: number): number {
  return offset <= 0 ? 0 : bytes.lastIndexOf(NEWLINE, offset - 1) + 1;
}
