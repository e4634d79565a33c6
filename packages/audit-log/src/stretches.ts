import { open, stat } from 'node:fs/promises';
import { clipText, LIMITS } from '@colonnade/contracts';
import { isUnreadable } from './files.ts';
import { formatRecord, type JournalRecord } from './journal.ts';
import type { ParsedEvent } from './read-message.ts';

/** Routine records that follow each other in a journal. A search that wants none of them skips the stretch. */
export type Stretch = {
  /** Bytes of the journal. `to` is the first byte after the stretch. */
  from: number;
  to: number;
  headBefore: string;
  /** Its head covers every line of the stretch, so a journal that still has this record has the same lines. */
  last: JournalRecord;
  /** The earliest time that its events state. Empty: they state none. */
  oldest: string;
};

/** The stretches of each log file, in order. A plain file's key is its `device:inode`. Any file may be forgotten at any time. */
export type KnownStretches = {
  get(file: string): readonly Stretch[] | undefined;
  set(file: string, stretches: readonly Stretch[]): unknown;
};

/** About 40 records. To read fewer costs no more than to skip them. */
const SHORTEST_BYTES = 4096;

/** The time that an event states, or an empty text. */
export function statedTime({ stageTimestamp: at }: ParsedEvent): string {
  return typeof at === 'string' ? clipText(at, LIMITS.auditSearchChars) : '';
}

/** The earlier of two stated times. An empty time does not count. */
export function earlierOf(one: string, other: string): string {
  return one === '' || (other !== '' && other < one) ? other : one;
}

/** Adds a stretch to the end of a list. It joins the last one if it follows it in the journal and in the chain. */
export function appendStretch(stretches: Stretch[], next: Stretch): void {
  const previous = stretches.at(-1);
  if (previous?.to !== next.from || previous.last.head !== next.headBefore) {
    stretches.push(next);
    return;
  }
  const { from, headBefore, oldest } = previous;
  const { to, last } = next;
  stretches[stretches.length - 1] = { from, to, headBefore, last, oldest: earlierOf(oldest, next.oldest) };
}

/** Remembers stretches of a file. @param found in order, and joined by `appendStretch` */
export function noteStretches(known: KnownStretches, file: string, found: readonly Stretch[]): void {
  // Each addition copies the list, and nearly every write leaves a short stretch. Only the outer ones can grow.
  const useful = found.filter((stretch, i) => isLong(stretch) || i === 0 || i === found.length - 1);
  if (useful.length > 0) known.set(file, useful.reduce(withStretch, known.get(file) ?? []));
}

function isLong({ from, to }: Stretch): boolean {
  return to - from >= SHORTEST_BYTES;
}

function withStretch(stretches: readonly Stretch[], added: Stretch): readonly Stretch[] {
  const at = stretches.findLastIndex(({ from }) => from < added.to) + 1;
  // The writer or another search was faster.
  if ((stretches[at - 1]?.to ?? 0) > added.from) return stretches;
  const [start, end] = [Math.max(0, at - 1), at + 1];
  const joined: Stretch[] = [];
  for (const one of [...stretches.slice(start, at), added, ...stretches.slice(at, end)])
    appendStretch(joined, one);
  // A short stretch is kept only while it is the newest finding, and may grow.
  const kept = joined.filter((one) => isLong(one) || (one.from <= added.from && one.to >= added.to));
  return stretches.toSpliced(start, end - start, ...kept);
}

/** What one search knows and learns of one file. */
export type FileStretches = {
  /** The last stretch that begins before this byte of the journal, if the files still hold it. */
  findBefore(end: number): Promise<Stretch | undefined>;
  note(found: readonly Stretch[]): void;
};

type Files = { log: string; journal: string };

/** Undefined if the log is gone. The reader of its lines reports that. */
export async function openStretches(known: KnownStretches, files: Files): Promise<FileStretches | undefined> {
  const file = await identify(files.log).catch(unlessUnreadable);
  if (file === undefined) return undefined;
  let stretches = known.get(file) ?? [];
  let checked: Stretch | undefined;
  return {
    async findBefore(end) {
      const stretch = stretches.findLast(({ from }) => from < end);
      if (stretch === undefined || stretch === checked) return stretch;
      if (await isStillThere(stretch, files).catch(unlessUnreadable)) {
        checked = stretch;
        return stretch;
      }
      stretches = [];
      known.set(file, stretches);
      return undefined;
    },
    note: (found) => noteStretches(known, file, found),
  };
}

/** A compressed log never changes, and its size does not tell which lines it has. */
async function identify(log: string): Promise<string> {
  const { dev, ino, size, mtimeNs } = await stat(log, { bigint: true });
  return log.endsWith('.gz') ? `${dev}:${ino}:${size}:${mtimeNs}` : `${dev}:${ino}`;
}

async function isStillThere({ to, last }: Stretch, { log, journal }: Files): Promise<boolean> {
  if (!log.endsWith('.gz') && (await stat(log)).size < last.end) return false;
  const expected = Buffer.from(formatRecord(last), 'latin1');
  await using handle = await open(journal);
  const { buffer } = await handle.read(Buffer.alloc(expected.length), { position: to - expected.length });
  return buffer.equals(expected);
}

function unlessUnreadable(thrown: unknown): undefined {
  if (!isUnreadable(thrown)) throw thrown;
}
