// Records are not in the order of their timestamps, because clocks differ and old events can be imported. Only the lines
// themselves can therefore prove that they are too old for a search, but looking at their timestamps is far cheaper than
// verifying and parsing them.
import { type LogSegment, readChunks, readRawLines } from './files.ts';
import { computeNextChainHead } from './journal.ts';
import { findLastRecordBefore, type RecordWithOffset, readFirstRecordFrom } from './position.ts';

/** Matches a timestamp, or else anything that could be one in an unusual spelling, such as an escaped letter. */
const TIMESTAMP = /"stageTimestamp"(?::"([\w:.+-]*)")?|\\u00[4-7]/gu;
const NEWLINE = 0x0a;

/**
 * Finds how much of a file a search for events since this time can skip. Lines that were stored since then are never
 * skipped, so that the search notices if one was backdated.
 * @returns the last record to skip, `all`, or undefined if the search must read the whole file
 * @throws the same errors as readRawLines
 */
export async function findSkippableOldLines(
  { log, journal }: LogSegment & { log: string },
  sinceMs: number,
): Promise<RecordWithOffset | 'all' | undefined> {
  if (journal === undefined) return undefined;
  const firstRecentOffset = await findOffsetByTimestamp(log, (timeMs) => timeMs >= sinceMs);
  const storedBeforeNs = sinceMs * 1e6;
  const last = await findLastRecordBefore(
    journal,
    ({ end, storedAtNs }) => end <= firstRecentOffset && storedAtNs < storedBeforeNs,
  );
  if (last === undefined) return undefined;
  if (
    firstRecentOffset === Number.POSITIVE_INFINITY &&
    !(await readFirstRecordFrom(journal, last.offset + 1))
  )
    return 'all';
  if (log.endsWith('.gz')) return undefined;
  // Verify one of the old lines, because the journal's offsets are wrong if earlier lines were added or removed.
  const lastSkipped = await findLastRecordBefore(journal, ({ end }) => end < last.end);
  const next = lastSkipped && (await readFirstRecordFrom(journal, lastSkipped.offset + 1));
  if (lastSkipped === undefined || next === undefined) return undefined;
  for await (const { bytes } of readRawLines(log, lastSkipped.end))
    return computeNextChainHead(lastSkipped.head, next, bytes) === next.head ? lastSkipped : undefined;
  return undefined;
}

/** Returns an offset in the first line whose timestamp is wanted or unusually spelled, or infinity if there is none. */
export async function findOffsetByTimestamp(
  log: string,
  isWanted: (timeMs: number, offset: number) => boolean,
  from = 0,
): Promise<number> {
  let offset = from;
  let partial = '';
  for await (const chunk of readChunks(log, from)) {
    const end = chunk.lastIndexOf(NEWLINE) + 1;
    if (end > 0) {
      const lines = partial + chunk.toString('latin1', 0, end);
      for (const { 1: time, index } of lines.matchAll(TIMESTAMP))
        if (time === undefined || isWanted(Date.parse(time), offset + index)) return offset + index;
      offset += lines.length;
      partial = '';
    }
    partial += chunk.toString('latin1', end);
  }
  return Number.POSITIVE_INFINITY;
}
