import { isDeepStrictEqual } from 'node:util';
import {
  isUnreadableFileError,
  type LogSegment,
  listLogSegments,
  readJournalHeader,
  readRawLines,
} from './files.ts';
import {
  computeNextChainHead,
  isStartOfStream,
  type JournalRecord,
  parseKeptIndexDigest,
  parseLogRemovalChainHead,
  parseRecord,
} from './journal.ts';

type GapRecord = { record: JournalRecord; before: Pick<JournalRecord, 'end' | 'head'> };

const GAP_KIND = 'g'.charCodeAt(0);

/**
 * Finds the digest that the log last recorded for the index of kept records.
 * @param hasIndex if false, the search ends at the newest removal record, even if that has no digest
 * @returns an empty string if there must be no index, or undefined if the log can't tell, because the record was lost
 * or removed
 */
export async function findRecordedKeptDigest(
  logPath: string,
  hasIndex: boolean,
): Promise<string | undefined> {
  for (;;) {
    const segments = await listLogSegments(logPath);
    const digest = await searchSegments(segments, hasIndex);
    // Files are read by name, so a rotation may have hidden the newest record and made an earlier one look current.
    if (isDeepStrictEqual(await listLogSegments(logPath), segments)) return digest;
  }
}

async function searchSegments(segments: readonly LogSegment[], hasIndex: boolean) {
  const [oldest] = segments.flatMap(({ journal }) => journal ?? []);
  try {
    const header = oldest === undefined ? undefined : await readJournalHeader(oldest);
    const isWhole = header !== undefined && isStartOfStream(header);
    if (isWhole && !hasIndex) return '';
    for (const segment of segments.toReversed()) {
      for (const gap of (await listGapRecords(segment)).toReversed()) {
        const line = await readVerifiedLine(segment, gap);
        if (line === undefined) return undefined;
        if (parseLogRemovalChainHead(line) === undefined) continue;
        const digest = parseKeptIndexDigest(line);
        if (digest !== undefined || !hasIndex) return digest ?? '';
      }
    }
    return isWhole ? '' : undefined;
  } catch (error) {
    if (!isUnreadableFileError(error)) throw error;
    return undefined;
  }
}

async function listGapRecords({ journal }: LogSegment): Promise<GapRecord[]> {
  const header = journal === undefined ? undefined : await readJournalHeader(journal);
  if (journal === undefined || header === undefined) return [];
  const gaps: GapRecord[] = [];
  let previous: Buffer | undefined;
  for await (const { bytes, ended } of readRawLines(journal)) {
    const record = ended && bytes[0] === GAP_KIND ? parseRecord(bytes.toString('latin1')) : undefined;
    if (record !== undefined) {
      const before = parseRecord(previous?.toString('latin1') ?? '') ?? { end: 0, head: header.head };
      gaps.push({ record, before });
    }
    previous = bytes;
  }
  return gaps;
}

async function readVerifiedLine({ log }: LogSegment, { record, before }: GapRecord) {
  if (log === undefined) return undefined;
  let offset = log.endsWith('.gz') ? 0 : before.end;
  for await (const { bytes } of readRawLines(log, offset)) {
    if (offset >= before.end)
      return computeNextChainHead(before.head, record, bytes) === record.head ? bytes.toString() : undefined;
    offset += bytes.length + 1;
  }
  return undefined;
}
