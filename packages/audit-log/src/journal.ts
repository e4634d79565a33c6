import { hash } from 'node:crypto';
import { decode, encodeText, int } from '@colonnade/contracts';
import { z } from 'zod';

/**
 * The journal lies beside a log and says what is in it. It has a header, then one record for each line of the log:
 * `kind seq storedAtNs end head`. A record is written after its line is on the disk. Anything in the log beyond the
 * last record was not acknowledged, and is cut off.
 */
export type JournalRecord = {
  /**
   * `e` an event; `p` one that is followed by more of the same message, and counts only with the last of them; `s` the
   * sequences up to here have no line (filtered, or a dead letter); `g` a gap record.
   */
  kind: 'e' | 'p' | 's' | 'g';
  /** Everything of the stream up to here is dealt with. */
  seq: number;
  storedAtNs: bigint;
  /** Where the log ends after this record, bytes. */
  end: number;
  head: string;
};

/** Any other format is refused. An older release's journal must be moved away with its logs. */
export const JOURNAL_FORMAT = 'colonnade-audit-chain/2' as const;

const zJournalHeader = z.strictObject({
  format: z.literal(JOURNAL_FORMAT),
  /** When the stream was made that the sequences belong to. */
  stream: z.string(),
  seq: int({ min: 0 }),
  stored_at_ns: z.string().regex(/^[0-9]+$/u),
  head: z.string().regex(/^[0-9a-f]{64}$/u),
  /** Which file the log is; every line in it is ours. */
  inode: z.string(),
  /** Name of the journal before this one; empty for the first. */
  previous: z.string(),
});
export type JournalHeader = z.infer<typeof zJournalHeader>;

const RECORD = /^([epsg]) (\d{1,16}) (\d{1,20}) (\d{1,16}) ([0-9a-f]{64})$/u;

export function formatHeader(header: JournalHeader): string {
  return `${encodeText(zJournalHeader, header)}\n`;
}

/** @throws ColonnadeError `bad_request` */
export function parseHeader(line: string): JournalHeader {
  return decode(zJournalHeader, line);
}

export function formatRecord({ kind, seq, storedAtNs, end, head }: JournalRecord): string {
  return `${kind} ${seq} ${storedAtNs} ${end} ${head}\n`;
}

/** Undefined for a line that is none: the torn end of a journal. */
export function parseRecord(line: string): JournalRecord | undefined {
  const [, kind, seq, storedAtNs, end, head] = RECORD.exec(line) ?? [];
  if (head === undefined) return undefined;
  return {
    kind: kind as JournalRecord['kind'],
    seq: Number(seq),
    storedAtNs: BigInt(storedAtNs ?? 0),
    end: Number(end),
    head,
  };
}

/** The hash before the first line of all. */
export const CHAIN_START = '0'.repeat(64);

/** The fields of a record that its hash covers, beside the line. `end` follows from the lines. */
export type Chained = Pick<JournalRecord, 'kind' | 'seq' | 'storedAtNs'>;

const BEFORE_LINE = 32 + 8 + 8 + 1;
/** Used again for each record: hashing ends before anything else can happen. A longer line has one of its own. */
const scratch = Buffer.alloc(16 * 1024);

/**
 * The chain's head after one more line: SHA-256 over the head before, the stream sequence and its time (8 bytes each, big endian), the
 * letter of the record's kind, and the line without its line end. Changing, removing or moving a line changes every head after it.
 */
export function nextHead(head: string, { kind, seq, storedAtNs }: Chained, line: Uint8Array): string {
  // In one piece and one call: this runs for every record, and an object of a hash costs as much as the hash.
  const size = BEFORE_LINE + line.length;
  const input = size <= scratch.length ? scratch.subarray(0, size) : Buffer.allocUnsafe(size);
  input.write(head, 0, 'hex');
  input.writeBigUInt64BE(BigInt(seq), 32);
  input.writeBigUInt64BE(BigInt.asUintN(64, storedAtNs), 40);
  input.write(kind, 48, 'latin1');
  input.set(line, BEFORE_LINE);
  return hash('sha256', input, 'hex');
}

/**
 * The request URI of the gap record that reports removed files. It ends in the chain's head at the beginning of what is
 * kept. Both line formats show it, and the chain covers it.
 */
export function removalUri(keptFrom: string): string {
  return `audit-sink:file?kept-from=${keptFrom}`;
}

const IN_LINE = /"?(?:requestURI"\s*:\s*| uri=)"audit-sink:file\?kept-from=([0-9a-f]{64})"/u;

/** The head that the record of a removal names, or undefined for any other line. */
export function readRemoval(line: string): string | undefined {
  return IN_LINE.exec(line)?.[1];
}
