import { createReadStream } from 'node:fs';
import { open, readdir, rm, stat, statfs } from 'node:fs/promises';
import path from 'node:path';
import { pipeline } from 'node:stream';
import { createGzip } from 'node:zlib';
import {
  buildLatestTimesCache,
  type LogFileNames,
  parseRotationStamp,
  type RotatedLog,
} from '@colonnade/audit-log';
import { replaceFile, syncFolder } from '@colonnade/service-kit/replace-file';
import { FILE_MODE, inheritFileMode } from './disk.ts';
import { type JournalEnd, readJournalEnd } from './journal-end.ts';
import type { PruneRound, RecordKeeper, RemovedRange } from './kept/keeper.ts';
import { hasExpired } from './kept/plan.ts';
import { toChainPoint } from './recover.ts';

export type RetentionOptions = {
  /** The number of rotated files to keep, or 0 to keep all. */
  maxBackups: number;
  /** The number of days to keep a rotated file, or 0 to keep it forever. */
  maxAgeDays: number;
  compress: boolean;
  /** The size of a rotated file. Set it only if `maxBackups` is our default, which may give way on a full disk. */
  fileBytes?: number | undefined;
};

const DRAFT_SUFFIX = '.gz.new';

/** A disk is nearly full if it lacks room for this many more rotated files. */
const SPARE_FILES = 3;

/**
 * Applies the retention settings to rotated files, like lumberjack: removes the oldest and compresses the rest. A
 * journal is kept or removed along with its log.
 * @param keeper receives the files that are removed before their age. If it fails, they stay
 * @returns the logs that were removed
 */
export async function pruneRotated(
  names: LogFileNames,
  retention: RetentionOptions,
  round: PruneRound,
  keeper?: RecordKeeper,
): Promise<string[]> {
  const { nowMs, signal } = round;
  const rotated = await names.listRotated();
  const expired = rotated.filter(({ stamp }) =>
    hasExpired(parseRotationStamp(stamp), retention.maxAgeDays, nowMs),
  );
  const maxFiles = await findMaxFiles(names, retention, rotated.length, keeper);
  const surplus = rotated.slice(expired.length, Math.max(0, rotated.length - maxFiles));
  const toKeep = keeper?.options.isEnabled ? surplus : [];
  const removed = await removeWhole(toKeep.length > 0 ? expired : [...expired, ...surplus], round, keeper);
  try {
    await keeper?.trim(round);
    for (const file of toKeep) {
      const isRecorded = await keeper?.keep(file, round);
      removed.push(...(isRecorded ? await removeFiles([file]) : await removeWhole([file], round, keeper)));
    }
    keeper?.clearFailure();
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    for (const { log } of retention.compress ? rotated.slice(expired.length + surplus.length) : [])
      if (log !== undefined && !signal.aborted) await compress(log, signal);
  }
  await syncFolder(names.dir);
  return removed;
}

/**
 * A disk may have been sized for the rotated files alone. If it is nearly full, they therefore make room for the kept
 * records, one file in each round.
 */
async function findMaxFiles(
  names: LogFileNames,
  { maxBackups, fileBytes }: RetentionOptions,
  count: number,
  keeper: RecordKeeper | undefined,
): Promise<number> {
  if (maxBackups === 0) return Number.POSITIVE_INFINITY;
  if (fileBytes === undefined || !keeper?.options.isEnabled) return maxBackups;
  const { bavail, bsize } = await statfs(names.dir);
  if (bavail * bsize >= SPARE_FILES * fileBytes) return maxBackups;
  const displacedFiles = Math.ceil((await keeper.countBytes()) / fileBytes);
  return Math.min(maxBackups, Math.max(1, maxBackups - displacedFiles, count - 2));
}

/** Removes files without keeping any of their records. */
async function removeWhole(
  files: readonly RotatedLog[],
  { recordRemoval }: PruneRound,
  keeper: RecordKeeper | undefined,
): Promise<string[]> {
  const range = await readRemovedRange(files);
  if (range === undefined) return removeFiles(files);
  const removal = { ...range, keptIndexDigest: await keeper?.readRecordedDigest() };
  const isRecorded = await recordRemoval(removal).then(
    () => true,
    () => false,
  );
  // If the first attempt failed on a full disk, removing the logs makes room.
  return removeFiles(files, isRecorded ? undefined : () => recordRemoval(removal));
}

/** Removes the logs first, because their journals must stay until the removal has been recorded. */
async function removeFiles(
  files: readonly RotatedLog[],
  onLogsRemoved?: () => Promise<void>,
): Promise<string[]> {
  const logs = files.flatMap(({ log, gz }) => [log, gz]).filter((file) => file !== undefined);
  for (const file of logs) await rm(file, { force: true });
  await onLogsRemoved?.();
  for (const { journal } of files) if (journal !== undefined) await rm(journal, { force: true });
  return logs.map((file) => path.basename(file));
}

async function readRemovedRange(expired: readonly RotatedLog[]): Promise<RemovedRange | undefined> {
  const journalEnds: JournalEnd[] = [];
  for (const { journal } of expired) {
    const end = journal === undefined ? undefined : await readJournalEnd(journal);
    if (end !== undefined) journalEnds.push(end);
  }
  const first = journalEnds[0];
  const last = journalEnds.at(-1);
  if (first === undefined || last === undefined) return undefined;
  const { seq, head } = toChainPoint(last);
  return { from: first.header.seq + 1, to: seq, keptFrom: head };
}

/** Adds the newly rotated or compressed files to the cache that lets a search skip them. */
export async function cacheLatestTimesPerFile(names: LogFileNames, signal: AbortSignal): Promise<void> {
  const content = await buildLatestTimesCache(names, signal);
  if (content === undefined) return;
  await replaceFile(names.times, content, { mode: FILE_MODE, draft: `${names.times}.new` });
  await using cache = await open(names.times);
  await inheritFileMode(cache, await stat(names.journal));
}

/** Removes compressed copies that a killed process left unfinished. */
export async function removePartialCompressedFiles(names: LogFileNames): Promise<void> {
  for (const name of await readdir(names.dir)) {
    if (name.endsWith(DRAFT_SUFFIX)) await rm(path.join(names.dir, name), { force: true });
  }
}

/** Removes the original only after its compressed copy is complete and on disk. */
async function compress(log: string, signal: AbortSignal): Promise<void> {
  // Pipeline errors surface in the reader of the last stream, so the callback can ignore them.
  const compressed = pipeline(createReadStream(log, { signal }), createGzip(), () => {});
  try {
    await replaceFile(`${log}.gz`, compressed, { mode: FILE_MODE, draft: `${log}${DRAFT_SUFFIX}` });
    await using copy = await open(`${log}.gz`);
    await inheritFileMode(copy, await stat(log));
    await rm(log, { force: true });
  } catch (error) {
    compressed.destroy();
    if (!signal.aborted) throw error;
  }
}
