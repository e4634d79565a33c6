import {
  appendStretch,
  type ChainPoint,
  computeNextChainHead,
  formatRecord,
  type JournalRecord,
  type RoutineStretch,
} from '@colonnade/audit-log';

/** One stream message and its log lines. An entry of kind `s` has no lines in this file. */
export type LogEntry = {
  kind: 'e' | 's' | 'g';
  seq: number;
  storedAtNs: bigint;
  lines: readonly Uint8Array[];
  /** For each line, its timestamp if the record is routine, and undefined otherwise. */
  routineAt?: readonly (string | undefined)[];
  /** The same for recurring writes. */
  recurringAt?: readonly (string | undefined)[];
};

/** One write: lines for the log, their journal records, and the resulting state of the chain. */
export type LogChunk = {
  data: Buffer;
  records: Buffer;
  point: ChainPoint;
  stretches: RoutineStretch[];
  /** These also include recurring writes. */
  recurringStretches: RoutineStretch[];
};

const LINE_END = Buffer.from('\n');

export function countEntriesThatFit(entries: readonly LogEntry[], capacityBytes: number): number {
  let remainingBytes = capacityBytes;
  for (const [i, { lines }] of entries.entries()) {
    for (const line of lines) remainingBytes -= line.length + 1;
    if (remainingBytes < 0) return i;
  }
  return entries.length;
}

/** Builds the chunk to append at the current ends of the log and its journal. */
export function buildChunk(
  entries: readonly LogEntry[],
  { end, journalEnd, point }: { end: number; journalEnd: number; point: ChainPoint },
): LogChunk {
  const stretches: RoutineStretch[] = [];
  const recurringStretches: RoutineStretch[] = [];
  const buffers: Uint8Array[] = [];
  let records = '';
  let offset = end;
  let { head, seq: lastSeq, storedAtNs: lastStoredAtNs } = point;
  const add = (record: JournalRecord, routineAt: string | undefined, recurringAt?: string) => {
    const from = journalEnd + records.length;
    records += formatRecord(record);
    const to = journalEnd + records.length;
    const oldest = routineAt ?? recurringAt;
    const stretch = oldest === undefined ? undefined : { from, to, headBefore: head, last: record, oldest };
    if (stretch !== undefined) appendStretch(recurringStretches, stretch);
    if (stretch !== undefined && routineAt !== undefined) appendStretch(stretches, stretch);
    head = record.head;
  };
  for (const { kind, seq, storedAtNs, lines, routineAt, recurringAt } of entries) {
    for (const [i, line] of lines.entries()) {
      buffers.push(line, LINE_END);
      offset += line.length + 1;
      const recordKind = i < lines.length - 1 ? 'p' : kind;
      const next = computeNextChainHead(head, { kind: recordKind, seq, storedAtNs }, line);
      add({ kind: recordKind, seq, storedAtNs, end: offset, head: next }, routineAt?.[i], recurringAt?.[i]);
    }
    if (lines.length === 0) add({ kind: 's', seq, storedAtNs, end: offset, head }, '');
    lastSeq = seq;
    lastStoredAtNs = storedAtNs;
  }
  return {
    data: Buffer.concat(buffers),
    records: Buffer.from(records, 'latin1'),
    point: { ...point, seq: lastSeq, storedAtNs: lastStoredAtNs, head },
    stretches,
    recurringStretches,
  };
}
