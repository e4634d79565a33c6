import type { FileHandle } from 'node:fs/promises';
import {
  findEntryAt,
  findLastEntry,
  type JournalBlock,
  type JournalEntry,
  listEntries,
} from './journal-block.ts';
import type { Needles } from './needles.ts';
import type { RoutineStretch } from './routine-stretches.ts';
import { scanFile } from './scan-file.ts';

/** With more hits than one for about four records, looking each one up costs more than it saves. */
const MIN_JOURNAL_BYTES_PER_HIT = 400;
/** The records outside known stretches are checked if a block has at most about 1,200 of them. */
const MAX_UNKNOWN_BYTES = 128 * 1024;

/**
 * Picks the entries of a block that a search has to verify and parse, in order. Besides the lines with a needle, these
 * are the first and last line, which reveal that lines were added or removed, and the few records that aren't known to
 * be routine, so that editing the name in a change or a reveal doesn't go unnoticed.
 * @returns undefined if the search has to read every line
 */
export async function findCandidates(
  block: JournalBlock,
  logFile: FileHandle,
  needles: Needles,
  stretches: readonly RoutineStretch[],
): Promise<JournalEntry[] | undefined> {
  const from = block.before.end;
  const to = findLastEntry(block)?.record.end;
  if (to === undefined || to <= from || !Number.isSafeInteger(to)) return undefined;
  const hits = (await scanFile(logFile, from, to, needles)).filter((offset) => offset < to);
  if (hits.length * MIN_JOURNAL_BYTES_PER_HIT > block.bytes.length) return undefined;
  const entries = new Map(listUnknownEntries(block, stretches).map((entry) => [entry.from, entry]));
  for (const offset of [from, ...hits, to - 1]) {
    const entry = findEntryAt(block, offset);
    if (entry === undefined) return undefined;
    entries.set(entry.from, entry);
  }
  return [...entries.values()].sort((a, b) => a.from - b.from);
}

function listUnknownEntries(block: JournalBlock, stretches: readonly RoutineStretch[]): JournalEntry[] {
  const end = block.start + block.bytes.length;
  const gaps: [from: number, to: number][] = [];
  let offset = block.start;
  for (const { from, to } of stretches) {
    if (from >= end) break;
    if (from > offset) gaps.push([offset, from]);
    offset = Math.max(offset, to);
  }
  if (offset < end) gaps.push([offset, end]);
  if (gaps.reduce((bytes, [from, to]) => bytes + to - from, 0) > MAX_UNKNOWN_BYTES) return [];
  return gaps
    .flatMap(([from, to]) => listEntries(block, from, to))
    .filter(({ record }) => record.kind !== 's');
}
