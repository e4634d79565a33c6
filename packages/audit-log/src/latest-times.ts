// A record can be dated long after it was stored, if its clock was fast, so neither a rotated file's name nor its journal
// proves that the file is too old for a search. audit-sink therefore reads each one once, and caches its latest time.
import { existsSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError, decode, encodeText } from '@colonnade/contracts';
import { z } from 'zod';
import { isUnreadableFileError, type LogFileNames, type LogSegment } from './files.ts';
import { findOffsetByTimestamp } from './old-lines.ts';
import { readLastRecord } from './position.ts';

/** The latest timestamp in each file, in epoch milliseconds, keyed by `readFileVersion`. */
type LatestTimes = Readonly<Record<string, number>>;

const FORMAT = 'colonnade-audit-times/1';
const zCache = z.object({ format: z.literal(FORMAT), latest_ms: z.record(z.string(), z.number()) });
/** No search skips a file with this time. */
const UNKNOWN_MS = Number.MAX_SAFE_INTEGER;

/** Changes when the file is edited, so that its cached time no longer applies. */
async function readFileVersion(log: string): Promise<string> {
  const { size, mtimeNs } = await stat(log, { bigint: true });
  return `${path.basename(log)} ${size} ${mtimeNs}`;
}

/** A cache that is missing, damaged or closed to this user counts as empty, which only makes a search slower. */
export async function readLatestTimesCache({ times }: LogFileNames): Promise<LatestTimes> {
  try {
    return decode(zCache, await readFile(times, 'utf8')).latest_ms;
  } catch (error) {
    const isDenied = (error as NodeJS.ErrnoException).code === 'EACCES';
    if (error instanceof ColonnadeError || isDenied || isUnreadableFileError(error)) return {};
    throw error;
  }
}

/**
 * Whether all records of a file are dated and were stored earlier. The journal must agree, because nothing verifies the
 * cache. A missing file is left for its reader to report.
 */
export async function isSegmentOlderThan(
  { log, journal }: LogSegment & { log: string },
  times: LatestTimes,
  sinceMs: number,
): Promise<boolean> {
  if (journal === undefined || !existsSync(log)) return false;
  if ((times[await readFileVersion(log)] ?? UNKNOWN_MS) >= sinceMs) return false;
  const last = await readLastRecord(journal);
  return last !== undefined && last.storedAtNs < sinceMs * 1e6;
}

/** Reads the rotated files that the cache lacks. Returns its new content, or undefined if it lacks none. */
export async function buildLatestTimesCache(
  names: LogFileNames,
  signal: AbortSignal,
): Promise<string | undefined> {
  const cachedTimes = await readLatestTimesCache(names);
  const latest: Record<string, number> = {};
  for (const { gz, log = gz } of await names.listRotated()) {
    if (log === undefined) continue;
    const version = await readFileVersion(log);
    if (version in cachedTimes || !signal.aborted)
      latest[version] = cachedTimes[version] ?? (await findLatestTime(log));
  }
  const isComplete = Object.keys(latest).every((version) => version in cachedTimes);
  return isComplete ? undefined : encodeText(zCache, { format: FORMAT, latest_ms: latest });
}

async function findLatestTime(log: string): Promise<number> {
  try {
    let latestMs = 0;
    const unusualOffset = await findOffsetByTimestamp(log, (timeMs) => {
      if (timeMs > latestMs) latestMs = timeMs;
      return false;
    });
    return unusualOffset === Number.POSITIVE_INFINITY ? latestMs : UNKNOWN_MS;
  } catch (error) {
    // Searches keep reading a damaged file, and report it.
    if (!isUnreadableFileError(error)) throw error;
    return UNKNOWN_MS;
  }
}
