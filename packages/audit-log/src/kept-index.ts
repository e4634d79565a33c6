// Kept records are copies of the lines that outlive their rotated file. An index lists their files, and the log's own
// chain holds the index's digest. README.md describes the format.
import { createHash, hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError, decode, encodeText, int } from '@colonnade/contracts';
import { z } from 'zod';
import {
  getLogFileNames,
  isUnreadableFileError,
  type LogFileNames,
  type LogSegment,
  listReadableLogSegments,
  readChunks,
} from './files.ts';

export const KEPT_FORMAT = 'colonnade-audit-kept/1';
export const KEPT_FILE_PATTERN = /^[\dT.-]+-[0-9a-f]{16}\.jsonl$/u;

const zAmount = int({ min: 0 });

const zKeptFile = z.object({
  name: z.string().regex(KEPT_FILE_PATTERN),
  /** See `computeKeptFileDigest`. */
  sha256: z.string(),
  lines: zAmount,
  /** The size of the file and its journal. */
  bytes: zAmount,
  /** The part of `bytes` in records that a later one can replace, such as lookups. */
  latest_bytes: zAmount,
  /** The stream and the sequence numbers of the rotated files that the records came from. */
  stream: z.string(),
  from_seq: zAmount,
  to_seq: zAmount,
  /** When the first of those files was rotated, which determines this file's age. */
  rotated_ms: int(),
  /** When the last record of those files was stored. */
  end_ms: int(),
  /** False if the log's chain could not vouch for the records when they were copied or adopted. */
  is_proven: z.boolean(),
});
export type KeptFile = z.infer<typeof zKeptFile>;

const zKeptIndex = z.object({
  format: z.literal(KEPT_FORMAT),
  /** The digest of the index that this one replaced, or an empty string. */
  previous: z.string(),
  /** The files hold every change and reveal from this time to the end of `source`. */
  since_ms: int(),
  /** The size limit has cost lookups up to this time. Unlike `overflow`, it outlasts a change of the limit. */
  lookups_since_ms: int().optional(),
  /** The rotated file that was copied last, and the point at which it ended. */
  source: z.object({ stamp: z.string(), head: z.string(), end_ms: int() }).optional(),
  /** When audit-sink found that the index had been changed or deleted. */
  tampered_ms: int().optional(),
  /** The size limit that last cost records, and when the newest of them was rotated. */
  overflow: z.object({ max_bytes: zAmount, rotated_ms: int() }).optional(),
  /** Oldest first. */
  files: z.array(zKeptFile),
});
export type KeptIndex = z.infer<typeof zKeptIndex>;

/** `index` is undefined if the file is not a valid index. */
export type StoredKeptIndex = { digest: string; index: KeptIndex | undefined };

export function formatKeptIndex(index: KeptIndex): { text: string; digest: string } {
  const text = `${encodeText(zKeptIndex, index)}\n`;
  return { text, digest: hash('sha256', text, 'hex') };
}

/** Returns undefined if the file does not exist. */
export async function readKeptIndex(file: string): Promise<StoredKeptIndex | undefined> {
  const bytes = await readFile(file).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT' && error.code !== 'ENOTDIR') throw error;
  });
  if (bytes === undefined) return undefined;
  const digest = hash('sha256', bytes, 'hex');
  try {
    return { digest, index: decode(zKeptIndex, bytes.toString('utf8')) };
  } catch (error) {
    if (!(error instanceof ColonnadeError)) throw error;
    return { digest, index: undefined };
  }
}

export type KeptSegment = { name: string; log: string; journal: string };

export function toKeptSegment(names: LogFileNames, { name }: Pick<KeptFile, 'name'>): KeptSegment {
  const log = path.join(names.keptDir, name);
  return { name: path.relative(names.dir, log), log, journal: names.getJournalPath(log) };
}

export function isKeptFilePresent(names: LogFileNames, file: KeptFile): boolean {
  const { log, journal } = toKeptSegment(names, file);
  return existsSync(log) && existsSync(journal);
}

/** Combines the SHA-256 digests of a kept file and its journal, each in hex. */
export function computeKeptFileDigest(logDigest: string, journalDigest: string): string {
  return hash('sha256', logDigest + journalDigest, 'hex');
}

/** Whether a file and its journal are exactly what the index says. */
export async function isKeptFileIntact(names: LogFileNames, file: KeptFile): Promise<boolean> {
  const { log, journal } = toKeptSegment(names, file);
  try {
    return computeKeptFileDigest(await hashFile(log), await hashFile(journal)) === file.sha256;
  } catch (error) {
    if (!isUnreadableFileError(error)) throw error;
    return false;
  }
}

async function hashFile(file: string): Promise<string> {
  const hasher = createHash('sha256');
  for await (const chunk of readChunks(file)) hasher.update(chunk);
  return hasher.digest('hex');
}

/**
 * Lists the kept files and the readable files of the full log, each oldest first. No record is in both.
 * @throws the same errors as `listReadableLogSegments`
 */
export async function readLogLayout(logPath: string) {
  const names = getLogFileNames(logPath);
  // The index is read second, because it lists a rotated file's records before that file is removed.
  const segments = await listReadableLogSegments(logPath);
  const index = (await readKeptIndex(names.keptIndex))?.index;
  const copiedName = index?.source && path.basename(names.getRotatedPath(index.source.stamp));
  return {
    index,
    kept: (index?.files ?? [])
      .map((file) => toKeptSegment(names, file))
      .filter(({ log }) => existsSync(log))
      .map((segment) => ({ ...segment, journal: existsSync(segment.journal) ? segment.journal : undefined })),
    // Searches don't verify the index, so it may hide only the file that is next to be removed.
    full: segments.slice(segments[0]?.name === copiedName ? 1 : 0),
  };
}

/**
 * Lists every file that a search must read, oldest first. A kept file has the same format as the others, but its
 * sequence numbers have holes, and its chain is its own.
 * @throws the same errors as `listReadableLogSegments`
 */
export async function listSearchableSegments(logPath: string): Promise<(LogSegment & { log: string })[]> {
  const { kept, full } = await readLogLayout(logPath);
  return [...kept, ...full];
}
