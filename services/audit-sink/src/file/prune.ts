import { createReadStream } from 'node:fs';
import { open, readdir, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { pipeline } from 'node:stream';
import { createGzip } from 'node:zlib';
import {
  buildLatestTimesCache,
  type LogFileNames,
  parseRotationStamp,
  type RotatedLog,
} from '@colonnade/audit-log';
import { DAY_MS } from '@colonnade/contracts/time';
import { replaceFile, syncFolder } from '@colonnade/service-kit/replace-file';
import { FILE_MODE, inheritFileMode } from './disk.ts';
import { type JournalEnd, readJournalEnd } from './journal-end.ts';
import { toChainPoint } from './recover.ts';

export type RetentionOptions = {
  /** The number of rotated files to keep, or 0 to keep all. */
  maxBackups: number;
  /** The number of days to keep a rotated file, or 0 to keep it forever. */
  maxAgeDays: number;
  compress: boolean;
};

const DRAFT_SUFFIX = '.gz.new';

/** The range of sequence numbers being removed, and the chain's head at the start of the remaining log. */
export type RemovedRange = { from: number; to: number; keptFrom: string };

/**
 * Applies the retention settings to rotated files, like lumberjack: removes the oldest and compresses the rest. A
 * journal is kept or removed along with its log.
 * @param nowMs undefined while the date is in doubt, so that only the number of files counts
 * @param recordRemoval notes in the log that the sink itself is removing the files
 * @returns the logs that were removed
 */
export async function pruneRotated(
  names: LogFileNames,
  retention: RetentionOptions,
  nowMs: number | undefined,
  signal: AbortSignal,
  recordRemoval: (removal: RemovedRange) => Promise<void>,
): Promise<string[]> {
  const rotated = await names.listRotated();
  const expired = new Set(rotated.filter((file) => nowMs !== undefined && isExpired(file, retention, nowMs)));
  if (retention.maxBackups > 0) {
    for (const file of rotated.slice(0, Math.max(0, rotated.length - retention.maxBackups)))
      expired.add(file);
  }
  const removed = await removeExpired([...expired], recordRemoval);
  if (retention.compress) {
    for (const { log } of rotated.filter((file) => !expired.has(file))) {
      if (signal.aborted) break;
      if (log !== undefined) await compress(log, signal);
    }
  }
  await syncFolder(names.dir);
  return removed;
}

/** Removes the logs first, and their journals only once the removal has been recorded. */
async function removeExpired(
  expired: readonly RotatedLog[],
  recordRemoval: (removal: RemovedRange) => Promise<void>,
): Promise<string[]> {
  const removal = await readRemovedRange(expired);
  const isRecorded =
    removal === undefined ||
    (await recordRemoval(removal).then(
      () => true,
      () => false,
    ));
  const logs = expired.flatMap(({ log, gz }) => [log, gz]).filter((file) => file !== undefined);
  for (const file of logs) await rm(file, { force: true });
  // If the first attempt failed on a full disk, removing the logs has made room.
  if (!isRecorded) await recordRemoval(removal);
  for (const { journal } of expired) if (journal !== undefined) await rm(journal, { force: true });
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

function isExpired({ stamp }: RotatedLog, { maxAgeDays }: RetentionOptions, nowMs: number): boolean {
  if (maxAgeDays === 0) return false;
  return nowMs - parseRotationStamp(stamp) > maxAgeDays * DAY_MS;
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
