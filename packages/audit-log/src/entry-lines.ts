import type { FileHandle } from 'node:fs/promises';
import { LIMITS } from '@colonnade/contracts';
import { readRawLines } from './files.ts';
import { computeNextChainHead } from './journal.ts';
import type { JournalEntry } from './journal-block.ts';
import { readRange } from './scan-file.ts';

type LineVisitor = (entry: JournalEntry, line: Buffer) => void;
type Run = { from: number; to: number; entries: JournalEntry[] };

/** Lines that are this close together are fetched in one read, up to the second limit. */
const MAX_GAP_BYTES = 32 * 1024;
const MAX_RUN_BYTES = 1024 * 1024;
/** Escaping can make a line longer than its message. A journal that claims more than this is damaged. */
const MAX_LINE_BYTES = 8 * LIMITS.natsPayloadBytes;
const NEWLINE = 0x0a;

/**
 * Visits the entries whose lines are in their place and match their hashes.
 * @param entries in the journal's order, and none of kind `s`
 */
export async function visitVerifiedLines(
  { log, logFile }: { log: string; logFile: FileHandle },
  entries: readonly JournalEntry[],
  visit: LineVisitor,
): Promise<void> {
  const verify: LineVisitor = (entry, line) => {
    if (computeNextChainHead(entry.before.head, entry.record, line) === entry.record.head) visit(entry, line);
  };
  if (log.endsWith('.gz')) return visitCompressedLines(log, entries, verify);
  for (const run of groupIntoRuns(entries)) {
    const bytes = await readRange(logFile, run.from, run.to);
    for (const entry of run.entries) {
      const end = entry.record.end - 1 - run.from;
      if (bytes[end] === NEWLINE) verify(entry, bytes.subarray(entry.before.end - run.from, end));
    }
  }
}

function groupIntoRuns(entries: readonly JournalEntry[]): Run[] {
  const runs: Run[] = [];
  for (const entry of entries) {
    const from = entry.before.end;
    const to = entry.record.end;
    if (to <= from || to - from > MAX_LINE_BYTES || !Number.isSafeInteger(to)) continue;
    const run = runs.at(-1);
    if (run && from >= run.to && from - run.to <= MAX_GAP_BYTES && to - run.from <= MAX_RUN_BYTES) {
      run.to = to;
      run.entries.push(entry);
    } else runs.push({ from, to, entries: [entry] });
  }
  return runs;
}

async function visitCompressedLines(
  log: string,
  entries: readonly JournalEntry[],
  visit: LineVisitor,
): Promise<void> {
  if (entries.length === 0) return;
  const byStart = new Map(entries.map((entry) => [entry.before.end, entry]));
  const end = entries.at(-1)?.record.end ?? 0;
  let offset = 0;
  for await (const { bytes } of readRawLines(log)) {
    if (offset >= end) break;
    const entry = byStart.get(offset);
    offset += bytes.length + 1;
    if (entry !== undefined) visit(entry, bytes);
  }
}
