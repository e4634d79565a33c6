import { stat } from 'node:fs/promises';
import { ColonnadeError } from '@colonnade/contracts';
import { listReadable, readRawLines, tryHeader } from './files.ts';
import { type JournalRecord, nextHead, parseRecord } from './journal.ts';
import { type ParsedEvent, readEvent } from './read-message.ts';

/** Bytes of a journal that are read at once: about 1,200 records. */
const BLOCK_BYTES = 128 * 1024;
/** A compressed log is read from its start for each block, so its blocks are larger. */
const COMPRESSED_BLOCK_BYTES = 16 * BLOCK_BYTES;
/** Hosts' clocks differ: a record may be stored this long before the time it states. */
const CLOCK_SKEW_MS = 300_000;

export type NewestSearch<T> = {
  /** What to keep of an event. Undefined: the event is not wanted. */
  pick: (event: ParsedEvent) => T | undefined;
  limit: number;
  /** `next` of the page before. It stays valid when the log is rotated. */
  after?: string | undefined;
  /** Epoch milliseconds. The search ends at records that are older. */
  sinceMs?: number | undefined;
  /** No further block is begun after this many milliseconds. */
  budgetMs: number;
};

/** A file is known by the chain's head at its start, which renaming does not change. */
type Part = { log: string; journal: string; head: string };
/** A record of the journal, at which byte it stands there, and the record before it. */
type Entry = { record: JournalRecord; offset: number; before: Pick<JournalRecord, 'end' | 'head'> };

/**
 * One page of the events of a JSON log, the newest first. It reads only as far back as the page needs.
 * @returns `unverified`: lines that do not fit the hash chain, and are left out
 * @throws ColonnadeError `not_found` (no log, or a damaged file) | `unprocessable` (`after` names no file that is kept)
 */
export async function findNewest<T>(
  logPath: string,
  { pick, limit, after, sinceMs = 0, budgetMs }: NewestSearch<T>,
): Promise<{ items: T[]; unverified: number; next?: string }> {
  const deadlineMs = performance.now() + budgetMs;
  const page = { items: [] as T[], unverified: 0 };
  for await (const { part, entries, start } of readBlocks(logPath, after)) {
    const newest = entries.at(-1)?.record.storedAtNs ?? 0n;
    if (newest > 0n && Number(newest / 1_000_000n) < sinceMs - CLOCK_SKEW_MS) break;
    const lines = entries.filter(({ record }) => record.kind !== 's');
    const verified = await pickVerified(part.log, lines, pick);
    for (const entry of lines.reverse()) {
      if (!verified.has(entry)) page.unverified += 1;
      const item = verified.get(entry);
      if (item !== undefined) page.items.push(item);
      if (page.items.length === limit) return { ...page, next: `${part.head}.${entry.offset}` };
    }
    if (performance.now() > deadlineMs) return { ...page, next: `${part.head}.${start}` };
  }
  return page;
}

async function* readBlocks(logPath: string, after: string | undefined) {
  let resume = after === undefined ? undefined : /^([0-9a-f]{64})\.(\d{1,15})$/u.exec(after);
  for (const { log, journal } of (await listReadable(logPath)).reverse()) {
    if (journal === undefined) continue;
    const head = await readHead(journal);
    if (head === undefined || (resume !== undefined && resume?.[1] !== head)) continue;
    const part = { log, journal, head };
    let end = Math.min((await stat(journal)).size, Number(resume?.[2] ?? Number.POSITIVE_INFINITY));
    resume = undefined;
    while (end > 0) {
      const from = Math.max(0, end - (log.endsWith('.gz') ? COMPRESSED_BLOCK_BYTES : BLOCK_BYTES));
      const entries = await readEntries(part, from, end);
      end = from === 0 ? 0 : (entries[0]?.offset ?? from);
      yield { part, entries, start: end };
    }
  }
  if (resume !== undefined)
    throw new ColonnadeError('unprocessable', 'cursor: its file is not in the audit log; search again');
}

async function readHead(journal: string): Promise<string | undefined> {
  for await (const line of readRawLines(journal)) return tryHeader(line)?.head;
  return undefined;
}

/** Within a journal, the first whole record only tells where the next one begins. */
async function readEntries({ journal, head }: Part, from: number, to: number): Promise<Entry[]> {
  const entries: Entry[] = [];
  let before = from === 0 ? { end: 0, head } : undefined;
  let offset = from;
  for await (const { bytes, ended } of readRawLines(journal, from)) {
    if (offset >= to || !ended) break;
    const record = parseRecord(bytes.toString('latin1'));
    if (record !== undefined && before !== undefined) entries.push({ record, offset, before });
    before = record ?? before;
    offset += bytes.length + 1;
  }
  return entries;
}

/** Has every entry whose line fits its hash, with what `pick` keeps of it. */
async function pickVerified<T>(log: string, entries: readonly Entry[], pick: NewestSearch<T>['pick']) {
  const verified = new Map<Entry, T | undefined>();
  const byStart = new Map(entries.map((entry) => [entry.before.end, entry]));
  const end = entries.at(-1)?.record.end ?? 0;
  let offset = log.endsWith('.gz') ? 0 : (entries[0]?.before.end ?? 0);
  for await (const { bytes } of readRawLines(log, offset)) {
    if (offset >= end) break;
    const entry = byStart.get(offset);
    offset += bytes.length + 1;
    if (entry === undefined || nextHead(entry.before.head, entry.record, bytes) !== entry.record.head)
      continue;
    const read = readEvent(bytes);
    verified.set(entry, read.ok ? pick(read.event) : undefined);
  }
  return verified;
}
