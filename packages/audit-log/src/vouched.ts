import { stat } from 'node:fs/promises';
import { type LogPart, listReadable, openJournal, type RawLine, readRawLines } from './files.ts';
import { type JournalRecord, nextHead } from './journal.ts';
import { compareLine } from './verify-part.ts';

/** Sequences of the stream, both ends included, as a gap record names them. */
export type SequenceRange = { from: number; to: number };

/** Lines of a file that are not those its journal vouches for; `undefined` lines: it has none, or what stands there is no journal. */
export type Skipped = { file: string; lines: number | undefined };

type ReadablePart = LogPart & { log: string };

/**
 * The lines of a file that its journal vouches for, each with its record. One that was changed or added is left out; those
 * after it count again where they stand as they were.
 * @param onSkipped told at the end when something was left out; not of what stands behind the last record, where a write may be under way
 */
export async function* readVouched(
  part: ReadablePart,
  onSkipped: (skipped: Skipped) => void,
): AsyncGenerator<{ record: JournalRecord; bytes: Buffer }> {
  const { name, journal } = part;
  if (journal === undefined) {
    if ((await stat(part.log)).size > 0) onSkipped({ file: name, lines: undefined });
    return;
  }
  const lines = readRawLines(part.log);
  const pending: RawLine[] = [];
  let skipped = 0;
  // Records without their line since the last that has one.
  let unfit = 0;
  const { header, records } = await openJournal(journal);
  if (header === undefined) return onSkipped({ file: name, lines: undefined });
  let { head } = header;
  try {
    for await (const record of records) {
      if (record === undefined) break;
      const before = head;
      head = record.head;
      if (record.kind === 's') continue;
      const found = await findLine(
        lines,
        pending,
        (bytes) => nextHead(before, record, bytes) === record.head,
      );
      unfit = found.bytes === undefined ? unfit + 1 : 0;
      skipped += found.skipped;
      if (found.bytes !== undefined) yield { record, bytes: found.bytes };
    }
  } finally {
    await lines.return(undefined);
  }
  if (skipped + unfit > 0) onSkipped({ file: name, lines: skipped + unfit });
}

/**
 * How many lines ahead a record's line is looked for. After more inserted lines, the search loses the rest of the file.
 */
const AHEAD = 64;

/**
 * The line that fits: the next one, else one of those after it. Where none does, the line was changed or removed, and those that were
 * looked at are kept for the records after it.
 */
async function findLine(
  lines: AsyncGenerator<RawLine>,
  pending: RawLine[],
  fits: (bytes: Buffer) => boolean,
): Promise<{ bytes: Buffer | undefined; skipped: number }> {
  for (let i = 0; i < AHEAD; i += 1) {
    if (i === pending.length) {
      const next = await lines.next();
      if (next.done === true) break;
      pending.push(next.value);
    }
    const line = pending[i] as RawLine;
    if (!line.ended || !fits(line.bytes)) continue;
    pending.splice(0, i + 1);
    return { bytes: line.bytes, skipped: i };
  }
  return { bytes: undefined, skipped: 0 };
}

/**
 * How much of a log its journal vouches for. `all`: every line of the journal is there; later lines are ignored.
 * `beginning`: the log ends early, like a copy made during a write. `else`: it differs.
 */
export async function fitsJournal(log: string, journal: string): Promise<'all' | 'beginning' | 'else'> {
  const lines = readRawLines(log);
  const { header, records } = await openJournal(journal);
  if (header === undefined) return 'else';
  let { head } = header;
  let end = 0;
  let fitting = 0;
  try {
    for await (const record of records) {
      if (record === undefined) return 'else';
      const { what, line } = await compareLine(lines, record, head, end);
      if (what === 'line_missing' && fitting > 0) return 'beginning';
      if (what !== undefined) return 'else';
      if (line !== undefined) fitting += 1;
      ({ head, end } = record);
    }
    return 'all';
  } finally {
    await lines.return(undefined);
  }
}

/**
 * The sequences of a range that no file here holds: files that are gone, gaps, and what the log has not reached yet. An
 * open end of the range is not checked.
 * @param range `from` 0 and the greatest `to` are open ends
 * @throws ColonnadeError `not_found` as findEvents
 */
export async function missingSequences(logPath: string, range: SequenceRange): Promise<SequenceRange[]> {
  const held: SequenceRange[] = [];
  for (const { journal } of await listReadable(logPath)) {
    if (journal !== undefined) held.push(...(await heldBy(journal)));
  }
  held.sort((a, b) => a.from - b.from);
  const greatest = Math.max(0, ...held.map(({ to }) => to));
  let next = range.from === 0 ? (held[0]?.from ?? 1) : range.from;
  const last = range.to === Number.MAX_SAFE_INTEGER ? Math.max(greatest, next) : range.to;
  const missing: SequenceRange[] = [];
  for (const { from, to } of held) {
    if (from > last) break;
    if (from > next) missing.push({ from: next, to: from - 1 });
    next = Math.max(next, to + 1);
  }
  if (next <= last) missing.push({ from: next, to: last });
  return missing;
}

/** Runs of sequences that a journal accounts for; what a gap record leaps over is not held. */
async function heldBy(journal: string): Promise<SequenceRange[]> {
  const held: SequenceRange[] = [];
  const { header, records } = await openJournal(journal);
  let before = header?.seq ?? 0;
  for await (const record of records) {
    if (record === undefined) break;
    const run = held.at(-1);
    if (record.kind !== 'g' && run?.to === before) run.to = record.seq;
    else if (record.kind !== 'g') held.push({ from: before + 1, to: record.seq });
    before = record.seq;
  }
  return held.filter(({ from, to }) => from <= to);
}
