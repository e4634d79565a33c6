import { hash } from 'node:crypto';
import { decode, encodeText, int } from '@colonnade/contracts';
import { z } from 'zod';

/**
 * The journal is stored next to a log and describes its contents. It has a header, then one record for each line of the
 * log: `kind seq storedAtNs end head`. A record is written after its line is on disk. Anything in the log past the last
 * record was never acknowledged, and is truncated.
 */
export type JournalRecord = {
  /**
   * `e`: an event. `p`: an event followed by more from the same message, valid only once the last of them is recorded.
   * `s`: skipped sequence numbers, which have no line (filtered out or dead letters). `g`: a gap record.
   */
  kind: 'e' | 'p' | 's' | 'g';
  /** Every stream message up to this sequence number has been handled. */
  seq: number;
  storedAtNs: bigint;
  /** The size of the log in bytes after this record. */
  end: number;
  head: string;
};

/** Any other format is rejected. */
export const JOURNAL_FORMAT = 'colonnade-audit-chain/2' as const;

const zJournalHeader = z.strictObject({
  format: z.literal(JOURNAL_FORMAT),
  /** The creation time of the stream that the sequence numbers belong to. */
  stream: z.string(),
  seq: int({ min: 0 }),
  stored_at_ns: z.string().regex(/^[0-9]+$/u),
  head: z.string().regex(/^[0-9a-f]{64}$/u),
  /** Identifies the log file. Every line in that file was written by audit-sink. */
  inode: z.string(),
  /** The name of the previous journal, or an empty string for the first. */
  previous: z.string(),
});
export type JournalHeader = z.infer<typeof zJournalHeader>;

const RECORD_PATTERN = /^([epsg]) (\d{1,16}) (\d{1,20}) (\d{1,16}) ([0-9a-f]{64})$/u;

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

/** Returns undefined if the line is not a record, such as a partly written last line. */
export function parseRecord(line: string): JournalRecord | undefined {
  const [, kind, seq, storedAtNs, end, head] = RECORD_PATTERN.exec(line) ?? [];
  if (head === undefined) return undefined;
  return {
    kind: kind as JournalRecord['kind'],
    seq: Number(seq),
    storedAtNs: BigInt(storedAtNs ?? 0),
    end: Number(end),
    head,
  };
}

/** The chain's head before the very first line. */
export const CHAIN_START = '0'.repeat(64);

/** Whether a journal begins with the stream's first record, so that nothing was ever recorded before it. */
export function isStartOfStream({ seq, previous }: JournalHeader): boolean {
  return seq === 0 && previous === '';
}

/**
 * The record fields that are hashed along with the line. `end` is left out because it can be derived from the lines.
 */
export type ChainedFields = Pick<JournalRecord, 'kind' | 'seq' | 'storedAtNs'>;

const PREFIX_BYTES = 32 + 8 + 8 + 1;
/** Reused for every record, which is safe because hashing is synchronous. Longer lines get their own buffer. */
const scratch = Buffer.alloc(16 * 1024);

/**
 * Returns the chain's head after one more line: the SHA-256 of the previous head, the stream sequence number and time
 * (8 bytes each, big-endian), the letter of the record's kind, and the line without its newline. Changing, removing or
 * moving a line changes every later head.
 */
export function computeNextChainHead(
  head: string,
  { kind, seq, storedAtNs }: ChainedFields,
  line: Uint8Array,
): string {
  // Hash one buffer in one call, because this runs for every record and creating a Hash object costs as much as
  // hashing.
  const size = PREFIX_BYTES + line.length;
  const input = size <= scratch.length ? scratch.subarray(0, size) : Buffer.allocUnsafe(size);
  input.write(head, 0, 'hex');
  input.writeBigUInt64BE(BigInt(seq), 32);
  input.writeBigUInt64BE(BigInt.asUintN(64, storedAtNs), 40);
  input.write(kind, 48, 'latin1');
  input.set(line, PREFIX_BYTES);
  return hash('sha256', input, 'hex');
}

/**
 * The request URI of the gap record that reports removed files. It ends with the chain's head at the start of the
 * oldest remaining file. Both line formats include the URI, so the chain covers it.
 */
export function buildLogRemovalUri(keptFrom: string): string {
  return `audit-sink:file?kept-from=${keptFrom}`;
}

const REMOVAL_URI_PATTERN = /"?(?:requestURI"\s*:\s*| uri=)"audit-sink:file\?kept-from=([0-9a-f]{64})"/u;

/** Returns the head named by a removal record, or undefined for any other line. */
export function parseLogRemovalChainHead(line: string): string | undefined {
  return REMOVAL_URI_PATTERN.exec(line)?.[1];
}

/**
 * The audit ID of a removal record that vouches for the index of kept records. Both line formats include the ID.
 */
export function buildKeptIndexAuditId(digest: string, lastRemovedSeq: number): string {
  return `gap-kept-${digest}-${lastRemovedSeq}`;
}

/** Returns the digest in a removal record's audit ID, if it has one. */
export function parseKeptIndexDigest(line: string): string | undefined {
  return /"gap-kept-([0-9a-f]{64})/u.exec(line)?.[1];
}
