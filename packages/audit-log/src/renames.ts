// A record names a pillar as it was called at the time. To follow a rename, a search first collects the IDs of the
// pillars that have gained or lost the name. The records of renames aren't verified for this, because a forged one can
// only add other verified records to the results.
import { type FileHandle, stat } from 'node:fs/promises';
import { LIMITS, MOVE_ANNOTATIONS } from '@colonnade/contracts';
import { buildPillarAliases, type PillarAliases, type Rename } from './aliases.ts';
import { isUnreadableFileError } from './files.ts';
import { listSearchableSegments } from './kept-index.ts';
import { openLineReader } from './line-reader.ts';
import { buildNeedles, getSegmentNeedle, hasNeedle, type Needles } from './needles.ts';
import { parseAuditEvent } from './parse-message.ts';
import { CLOCK_SKEW_MS } from './position.ts';
import { openLogFile, readRange, scanFile } from './scan-file.ts';
import { getEventOutcome, getPillarId, summarizeEvent } from './summarize.ts';

/** The renames in a file's first `size` bytes, which end with `tail`. */
type FileRenames = { renames: readonly Rename[]; size: number; mtimeMs: number; tail: Buffer };

/** Remembers each file's renames between searches. Entries may be evicted at any time. */
export type RenameCache = {
  get(file: string): FileRenames | undefined;
  set(file: string, renames: FileRenames): unknown;
};

export type RenameSearch = {
  /** Ignores earlier renames, in epoch milliseconds. */
  sinceMs?: number | undefined;
  anyCase?: boolean | undefined;
  cache?: RenameCache | undefined;
  /** On the `performance` clock. The search gives up after the first file that it finishes reading later than this. */
  deadlineMs?: number | undefined;
};

/** Leaves out the prefix, which every annotation has. */
const NEEDLES = buildNeedles([
  getSegmentNeedle(MOVE_ANNOTATIONS.to.name.replace('colonnade/', '')),
]) as Needles;
/** With more hits than this, reading every line is quicker than fetching them one by one. */
const MAX_HITS = 2000;
/** Enough to include a record's ID or time, so that a file with the same tail has only been appended to. */
const TAIL_BYTES = 1024;
/** A record without bodies is usually far smaller than the first of these, and none is larger than the second. */
const LINE_RADII = [4096, LIMITS.natsPayloadBytes];
const NEWLINE = 0x0a;

/**
 * Returns the aliases of the pillars that were renamed to or from a name, or undefined if time ran out. In that case, the
 * cache has made progress.
 * @throws ColonnadeError `not_found` if there is no log
 */
export async function findRenamedPillars(
  logPath: string,
  name: string,
  { sinceMs = 0, anyCase, cache, deadlineMs = Number.POSITIVE_INFINITY }: RenameSearch = {},
): Promise<PillarAliases | undefined> {
  const found: Rename[] = [];
  const segments = await listSearchableSegments(logPath);
  for (const { log } of segments) {
    // The search itself reports a damaged file.
    const { renames = [], isNew = false } =
      (await readRenames(log, sinceMs, cache).catch((error: unknown) => {
        if (!isUnreadableFileError(error)) throw error;
      })) ?? {};
    for (const rename of renames) if (rename.atMs >= sinceMs) found.push(rename);
    if (isNew && log !== segments.at(-1)?.log && performance.now() > deadlineMs) return undefined;
  }
  return buildPillarAliases(name, found, anyCase);
}

async function readRenames(
  log: string,
  sinceMs: number,
  cache: RenameCache | undefined,
): Promise<{ renames: readonly Rename[]; isNew: boolean } | undefined> {
  const { dev, ino, size, mtimeMs } = await stat(log);
  if (mtimeMs < sinceMs - CLOCK_SKEW_MS) return undefined;
  const key = `${dev}:${ino}`;
  const cached = cache?.get(key);
  if (cached?.size === size && cached.mtimeMs === mtimeMs) return { renames: cached.renames, isNew: false };
  await using file = await openLogFile(log);
  const readTail = (end: number) => readRange(file, Math.max(0, end - TAIL_BYTES), end);
  const isAppended =
    cached !== undefined && cached.tail.at(-1) === NEWLINE && cached.tail.equals(await readTail(cached.size));
  const tail = await readTail(size);
  const renames = log.endsWith('.gz')
    ? await readRenamesByLine(log, 0)
    : isAppended
      ? [...cached.renames, ...(await scanForRenames(log, file, cached.size, size))]
      : await scanForRenames(log, file, 0, size);
  cache?.set(key, { renames, size, mtimeMs, tail });
  return { renames, isNew: true };
}

async function scanForRenames(log: string, file: FileHandle, from: number, to: number): Promise<Rename[]> {
  const hits = await scanFile(file, from, to, NEEDLES);
  if (hits.length > MAX_HITS) return readRenamesByLine(log, from);
  const renames: Rename[] = [];
  for (const offset of hits) renames.push(...parseRename(await readLineAround(file, offset)));
  return renames;
}

async function readLineAround(file: FileHandle, offset: number): Promise<Buffer> {
  for (const radius of LINE_RADII) {
    const from = Math.max(0, offset - radius);
    const bytes = await readRange(file, from, offset + radius);
    const start = bytes.lastIndexOf(NEWLINE, offset - from) + 1;
    const end = bytes.indexOf(NEWLINE, start);
    if ((start > 0 || from === 0) && end >= 0) return bytes.subarray(start, end);
  }
  return Buffer.alloc(0);
}

async function readRenamesByLine(log: string, from: number): Promise<Rename[]> {
  const renames: Rename[] = [];
  await using lines = openLineReader(log, from);
  for (let line = await lines.read(); line !== undefined; line = lines.take() ?? (await lines.read()))
    if (hasNeedle(line.bytes, NEEDLES)) renames.push(...parseRename(line.bytes));
  return renames;
}

function parseRename(line: Buffer): Rename[] {
  const parsed = parseAuditEvent(line);
  if (!parsed.ok) return [];
  const { kind, at } = summarizeEvent(parsed.event);
  const { outcome, facts: { move } = {} } = getEventOutcome(parsed.event);
  const pid = getPillarId(parsed.event);
  if (kind !== 'change' || outcome?.result === 'proposed' || pid === '') return [];
  if (move === undefined) return [];
  // `move` is shortened for display, and a shortened pillarenv can't be parsed.
  const annotations = parsed.event.annotations as Record<string, unknown>;
  const getLocation = (end: 'from' | 'to') => ({
    name: move[end].name,
    pillarenv: String(annotations[MOVE_ANNOTATIONS[end].pillarenv] ?? ''),
  });
  return [{ pid, from: getLocation('from'), to: getLocation('to'), atMs: Date.parse(at) }];
}
