import { createReadStream, existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { createGunzip } from 'node:zlib';
import { ColonnadeError } from '@colonnade/contracts';
import { type JournalHeader, type JournalRecord, parseHeader, parseRecord } from './journal.ts';

const TIMESTAMP_PATTERN = '\\d{4}-\\d{2}-\\d{2}T\\d{2}-\\d{2}-\\d{2}\\.\\d{3}';

/**
 * The file names of a log: `audit.log`, its journal, and lumberjack-style rotated files such as
 * `audit-2026-01-31T12-00-00.000.log`.
 */
export function getLogFileNames(logPath: string) {
  const dir = path.dirname(logPath);
  const extension = path.extname(logPath);
  const stem = path.basename(logPath, extension);
  const escapeRegExp = (text: string) => text.replace(/[.*+?^${}()|[\]\\]/gu, '\\$&');
  const rotatedPattern = new RegExp(
    `^${escapeRegExp(stem)}-(${TIMESTAMP_PATTERN})${escapeRegExp(extension)}(\\.gz)?(\\.chain)?$`,
    'u',
  );
  const getJournalPath = (file: string) => `${file}.chain`;
  const keptDir = `${logPath}.kept`;
  return {
    dir,
    journal: getJournalPath(logPath),
    lock: `${logPath}.lock`,
    times: `${logPath}.times`,
    keptDir,
    keptIndex: path.join(keptDir, 'index.json'),
    nextKeptIndex: path.join(keptDir, 'next-index.json'),
    getJournalPath,
    getRotatedPath: (stamp: string) => path.join(dir, `${stem}-${stamp}${extension}`),
    /** Lists the rotated logs and journals, grouped by timestamp, oldest first. */
    async listRotated(): Promise<RotatedLog[]> {
      const byStamp = new Map<string, RotatedLog>();
      for (const name of await readdir(dir)) {
        const [, stamp, gz, chain] = rotatedPattern.exec(name) ?? [];
        if (stamp === undefined) continue;
        const rotatedLog = byStamp.get(stamp) ?? { stamp, log: undefined, gz: undefined, journal: undefined };
        const kind = chain !== undefined ? 'journal' : gz !== undefined ? 'gz' : 'log';
        byStamp.set(stamp, { ...rotatedLog, [kind]: path.join(dir, name) });
      }
      return [...byStamp.values()].sort((a, b) => (a.stamp < b.stamp ? -1 : 1));
    },
  };
}

export type LogFileNames = ReturnType<typeof getLogFileNames>;
export type RotatedLog = {
  stamp: string;
  log: string | undefined;
  gz: string | undefined;
  journal: string | undefined;
};

/** Returns a timestamp later than that of every rotated file, so that the names sort chronologically. */
export function getNextRotationStamp(existing: readonly RotatedLog[], nowMs: number): string {
  const formatStamp = (ms: number) => new Date(ms).toISOString().replaceAll(':', '-').replace('Z', '');
  const last = existing.at(-1)?.stamp;
  const now = formatStamp(nowMs);
  if (last === undefined || now > last) return now;
  return formatStamp(parseRotationStamp(last) + 1);
}

export function parseRotationStamp(stamp: string): number {
  const [day = '', time = ''] = stamp.split('T');
  return Date.parse(`${day}T${time.replaceAll('-', ':')}Z`);
}

/** A log file and its journal. Either may be missing. */
export type LogSegment = { name: string; log: string | undefined; journal: string | undefined };

/**
 * Lists all parts of a log, including rotated and compressed ones, from the oldest to the active one.
 * @throws ColonnadeError `not_found` if the directory does not exist
 */
export async function listLogSegments(logPath: string): Promise<LogSegment[]> {
  const names = getLogFileNames(logPath);
  const keepIfExists = (file: string) => (existsSync(file) ? file : undefined);
  const rotated = await names.listRotated().catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT' && error.code !== 'ENOTDIR') throw error;
    throw new ColonnadeError('not_found', `there is no folder ${names.dir}`, { cause: error });
  });
  const parts = rotated.map(({ stamp, log, gz, journal }) => ({
    name: path.basename(names.getRotatedPath(stamp)),
    log: log ?? gz,
    journal,
  }));
  const activePart = {
    name: path.basename(logPath),
    log: keepIfExists(logPath),
    journal: keepIfExists(names.journal),
  };
  const newest = parts.at(-1);
  // Rotation renames the journal first, so for a moment the log still has its old name.
  const isMidRotation =
    newest?.journal !== undefined && newest.log === undefined && activePart.journal === undefined;
  if (isMidRotation && activePart.log !== undefined)
    return [...parts.slice(0, -1), { ...newest, log: activePart.log }];
  return [...parts, activePart];
}

/**
 * Lists the parts whose log file exists.
 * @throws ColonnadeError `not_found` if there are none
 */
export async function listReadableLogSegments(logPath: string): Promise<(LogSegment & { log: string })[]> {
  const parts = (await listLogSegments(logPath)).flatMap((part) =>
    part.log === undefined ? [] : [{ ...part, log: part.log }],
  );
  if (parts.length > 0) return parts;
  throw new ColonnadeError('not_found', `found no audit log at ${logPath}, and no rotated files`);
}

/** Whether a read failed because the file no longer exists or is a damaged .gz. */
export function isUnreadableFileError(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'ENOENT' || code === 'EISDIR' || code === 'not_found' || code?.startsWith('Z_') === true;
}

const NEWLINE = 0x0a;

/** A line without its newline. `ended` is false if the file's last line has no newline. */
export type RawLine = { bytes: Buffer; ended: boolean };

/**
 * Yields the contents of a plain or compressed file.
 * @param from the byte offset to start at; must be 0 for a compressed file
 * @throws ColonnadeError `not_found`, naming the file, if it is missing or is a truncated or damaged .gz
 */
export async function* readChunks(file: string, from = 0, chunkBytes?: number): AsyncGenerator<Buffer> {
  const raw = createReadStream(file, { start: from, highWaterMark: chunkBytes });
  const gunzip = file.endsWith('.gz') ? raw.pipe(createGunzip()) : undefined;
  // pipe() does not forward errors.
  raw.on('error', (error) => gunzip?.destroy(error));
  try {
    yield* (gunzip ?? raw) as AsyncIterable<Buffer>;
  } catch (error) {
    if (!isUnreadableFileError(error)) throw error;
    const reason = error instanceof Error ? error.message : String(error);
    throw new ColonnadeError('not_found', `${file} cannot be read completely: ${reason}`, { cause: error });
  } finally {
    // If the caller stops early, only the last stream of the pipe is destroyed automatically.
    raw.destroy();
  }
}

/** Like readChunks, but yields lines. */
export async function* readRawLines(file: string, from = 0): AsyncGenerator<RawLine> {
  // The chunks of the current, incomplete line.
  let pendingChunks: Buffer[] = [];
  for await (const chunk of readChunks(file, from)) {
    let start = 0;
    for (let end = chunk.indexOf(NEWLINE); end >= 0; end = chunk.indexOf(NEWLINE, start)) {
      const last = chunk.subarray(start, end);
      yield {
        bytes: pendingChunks.length === 0 ? last : Buffer.concat([...pendingChunks, last]),
        ended: true,
      };
      pendingChunks = [];
      start = end + 1;
    }
    if (start < chunk.length) pendingChunks.push(chunk.subarray(start));
  }
  if (pendingChunks.length > 0) yield { bytes: Buffer.concat(pendingChunks), ended: false };
}

/**
 * Opens a journal and returns its header and its records, in order. The header is undefined if the file is not a
 * journal. A complete line that is not a record yields undefined, and a partly written line is ignored.
 * @param from the offset of the first record to return, if not all are wanted
 * @throws the same errors as readRawLines
 */
export async function openJournal(
  journal: string,
  from?: number,
): Promise<{ header: JournalHeader | undefined; records: AsyncGenerator<JournalRecord | undefined> }> {
  const lines = readRawLines(journal);
  const { value: first } = await lines.next();
  const header = tryParseHeader(first);
  if (header === undefined || from !== undefined) await lines.return(undefined);
  const readRecords = async function* () {
    const rest = from === undefined ? lines : readRawLines(journal, from);
    for await (const { bytes, ended } of rest) if (ended) yield parseRecord(bytes.toString('latin1'));
  };
  return { header, records: readRecords() };
}

/**
 * Returns undefined if the file is not a journal.
 * @throws the same errors as readRawLines
 */
export async function readJournalHeader(journal: string): Promise<JournalHeader | undefined> {
  for await (const line of readRawLines(journal)) return tryParseHeader(line);
  return undefined;
}

/** Parses a journal's first line, or returns undefined if it is not a header. */
export function tryParseHeader(line: RawLine | undefined): JournalHeader | undefined {
  try {
    return line?.ended ? parseHeader(line.bytes.toString('utf8')) : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Yields the lines of a plain or compressed file as strings. U+2028 does not end a line.
 * @throws the same errors as readRawLines
 */
export async function* readLogLines(file: string): AsyncGenerator<string> {
  for await (const { bytes } of readRawLines(file)) yield bytes.toString('utf8');
}
