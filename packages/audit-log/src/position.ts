// Two logs of one stream hold the same records in different files. A position identifies a record in either log.
import { stat } from 'node:fs/promises';
import type { StreamPosition } from '@colonnade/contracts';
import { listReadableLogSegments, readRawLines, tryParseHeader } from './files.ts';
import { formatRecord, type JournalRecord, parseRecord } from './journal.ts';

/** Clocks differ between hosts, so a record may appear to have been stored up to this long before its timestamp. */
export const CLOCK_SKEW_MS = 300_000;
/** Enough for about ten records. */
const TAIL_BYTES = 1024;

/** A byte offset in a journal. */
export type JournalLocation = { journal: string; offset: number };

export type RecordWithOffset = JournalRecord & { offset: number };

/**
 * Returns the position of the first record at or after a location, or undefined if there is none yet.
 * @param journals all journals of the log, oldest first
 */
export async function findStreamPosition(
  journals: readonly string[],
  location: JournalLocation,
): Promise<StreamPosition | undefined> {
  for (const journal of journals.slice(journals.indexOf(location.journal))) {
    const record = await readFirstRecordFrom(journal, journal === location.journal ? location.offset : 0);
    if (record === undefined) continue;
    let index = 0;
    for await (const { offset } of readRecordsFrom(
      journal,
      await bisect(journal, ({ seq }) => seq < record.seq),
    )) {
      if (offset >= record.offset) break;
      index += 1;
    }
    return { storedAtNs: record.storedAtNs, seq: record.seq, index };
  }
  return undefined;
}

/**
 * Finds the end of the records that precede a position. Returns undefined if the log begins after the position.
 *
 * Sequence numbers increase within a file, but start over when the stream is recreated. Timestamps don't start over,
 * but can go backward when another NATS server becomes the leader. The record is therefore looked up by sequence
 * number, and the timestamp is used only if the file does not contain the record.
 * @param journals all journals of the log, oldest first
 */
export async function findJournalLocation(
  journals: readonly string[],
  position: StreamPosition,
): Promise<JournalLocation | undefined> {
  for (const journal of journals.toReversed()) {
    const first = await readFirstRecordFrom(journal, 0);
    if (first === undefined || (first.seq > position.seq && first.storedAtNs >= position.storedAtNs))
      continue;
    const offset = await findRecordOffset(journal, position);
    if (offset !== undefined) return { journal, offset };
    if (first.storedAtNs < position.storedAtNs)
      return { journal, offset: await bisect(journal, ({ storedAtNs }) => storedAtNs < position.storedAtNs) };
  }
  return undefined;
}

/** Whether the log has been written up to a position. Until then, a search that resumed there would skip records. */
export async function hasReachedPosition(
  journals: readonly string[],
  position: StreamPosition,
): Promise<boolean> {
  const isEarlier = ({ seq, storedAtNs }: JournalRecord) =>
    seq < position.seq && storedAtNs < position.storedAtNs;
  for (const journal of journals.toReversed()) {
    if (await readFirstRecordFrom(journal, await bisect(journal, isEarlier))) return true;
    if (await readFirstRecordFrom(journal, 0)) return false;
  }
  // An empty log counts as caught up if it begins after the position.
  for await (const line of readRawLines(journals[0] ?? ''))
    return (tryParseHeader(line)?.seq ?? 0) >= position.seq;
  return false;
}

async function findRecordOffset(
  journal: string,
  { seq, storedAtNs, index }: StreamPosition,
): Promise<number | undefined> {
  let remaining = index;
  for await (const record of readRecordsFrom(
    journal,
    await bisect(journal, (candidate) => candidate.seq < seq),
  )) {
    if (record.seq !== seq || record.storedAtNs !== storedAtNs) break;
    if (remaining === 0) return record.offset;
    // This file has only some of the message's lines, and any of them may precede the position.
    if (record.kind !== 'p') return record.offset + formatRecord(record).length;
    remaining -= 1;
  }
  return undefined;
}

/** Returns the offset of the first record for which `isBefore` is false, or else the size of the journal. */
async function bisect(journal: string, isBefore: (record: RecordWithOffset) => boolean): Promise<number> {
  let low = 0;
  let high = (await stat(journal)).size;
  let offset = high;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    const record = await readFirstRecordFrom(journal, middle);
    if (record !== undefined && isBefore(record)) low = record.offset + 1;
    else {
      high = middle;
      offset = record?.offset ?? offset;
    }
  }
  return offset;
}

/** Returns the last record for which `isBefore` is true. If the records are not in order, it may return an earlier one. */
export async function findLastRecordBefore(
  journal: string,
  isBefore: (record: JournalRecord) => boolean,
): Promise<RecordWithOffset | undefined> {
  let last: RecordWithOffset | undefined;
  await bisect(journal, (record) => {
    if (isBefore(record)) last = record;
    return last === record;
  });
  return last;
}

/**
 * Returns when the stream stored the log's last record, in epoch milliseconds, or 0 if the log is empty.
 * @throws ColonnadeError `not_found` if there is no log
 */
export async function readLastStoredMs(logPath: string): Promise<number> {
  for (const { journal } of (await listReadableLogSegments(logPath)).toReversed()) {
    const last = journal && (await findLastRecordBefore(journal, () => true));
    if (last) return Number(last.storedAtNs / 1_000_000n);
  }
  return 0;
}

/** Reads only the end of a journal, so it returns undefined if that holds nothing but gap records or damage. */
export async function readLastRecord(journal: string): Promise<RecordWithOffset | undefined> {
  const { size } = await stat(journal);
  return (await Array.fromAsync(readRecordsFrom(journal, size - TAIL_BYTES))).at(-1);
}

export async function readFirstRecordFrom(
  journal: string,
  from: number,
): Promise<RecordWithOffset | undefined> {
  for await (const record of readRecordsFrom(journal, from)) return record;
  return undefined;
}

/** Yields the records that begin at or after a byte offset. Gap records are left out, because each log has its own. */
async function* readRecordsFrom(journal: string, from: number): AsyncGenerator<RecordWithOffset> {
  const start = Math.max(0, from - 1);
  let offset = start;
  for await (const { bytes, ended } of readRawLines(journal, start)) {
    // The first line is the header, or the rest of an earlier record.
    const record = ended && offset > start ? parseRecord(bytes.toString('latin1')) : undefined;
    if (record !== undefined && record.kind !== 'g') yield { ...record, offset };
    offset += bytes.length + 1;
  }
}
