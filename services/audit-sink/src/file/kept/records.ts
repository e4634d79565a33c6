import {
  type JournalRecord,
  type LogSegment,
  parseAuditEvent,
  readVerifiedLines,
} from '@colonnade/audit-log';
import { findKeepRule } from './rules.ts';

export type KeptRecord = { record: JournalRecord; bytes: Buffer; latestKey: string | undefined };

/** The size of each record that a later one can replace, by its key, oldest first. */
export type LatestSizes = ReadonlyMap<string, number>;

/** A generous size for a line of a journal, so that a size can be known before the file is written. */
const JOURNAL_LINE_BYTES = 112;

export function measureRecord(line: Uint8Array): number {
  return line.length + JOURNAL_LINE_BYTES;
}

export function sumSizes(sizes: LatestSizes): number {
  return [...sizes.values()].reduce((sum, size) => sum + size, 0);
}

/**
 * Yields a file's verified records.
 * @param isWanted receives each record's number, which counts from 0
 */
export async function* readRecords(
  segment: LogSegment & { log: string },
  isWanted: (number: number) => boolean = () => true,
): AsyncGenerator<KeptRecord> {
  let number = -1;
  for await (const { record, bytes } of readVerifiedLines(segment, () => {})) {
    number += 1;
    if (!isWanted(number)) continue;
    const parsed = parseAuditEvent(bytes);
    yield { record, bytes, latestKey: parsed.ok ? findKeepRule(parsed.event)?.latestKey : undefined };
  }
}
