// A record can be dated long after it was stored, if its clock was fast, so neither a rotated file's name nor its journal
// proves that the file is too old for a search. audit-sink therefore reads each one once, and caches its latest time.
import { existsSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError, decode, encodeText } from '@colonnade/contracts';
import { z } from 'zod';
import { type FileNames, isUnreadable } from './files.ts';
import { findTimestamp } from './old-lines.ts';
import { lastBefore } from './position.ts';

/** The latest time at which a record of a file is dated or was stored, in epoch milliseconds, by `versionOf` the file. */
type LatestTimes = Readonly<Record<string, number>>;

const FORMAT = 'colonnade-audit-times/1';
const zCache = z.object({ format: z.literal(FORMAT), latest_ms: z.record(z.string(), z.number()) });
/** No search skips a file with this time. */
const UNKNOWN_MS = Number.MAX_SAFE_INTEGER;

/** Changes when the file is edited, so that its cached time no longer applies. */
async function versionOf(log: string): Promise<string> {
  const { size, mtimeNs } = await stat(log, { bigint: true });
  return `${path.basename(log)} ${size} ${mtimeNs}`;
}

/** A cache that is missing, damaged or closed to this user counts as empty, which only makes a search slower. */
export async function readLatestTimes({ times }: FileNames): Promise<LatestTimes> {
  try {
    return decode(zCache, await readFile(times, 'utf8')).latest_ms;
  } catch (thrown) {
    const isDenied = (thrown as NodeJS.ErrnoException).code === 'EACCES';
    if (thrown instanceof ColonnadeError || isDenied || isUnreadable(thrown)) return {};
    throw thrown;
  }
}

/** Whether the cache shows that all records of a file are older. It leaves a missing file for its reader to report. */
export async function isOlder(log: string, times: LatestTimes, sinceMs: number): Promise<boolean> {
  return existsSync(log) && (times[await versionOf(log)] ?? UNKNOWN_MS) < sinceMs;
}

/** Reads the rotated files that the cache lacks. Returns its new content, or undefined if it lacks none. */
export async function completeLatestTimes(
  names: FileNames,
  signal: AbortSignal,
): Promise<string | undefined> {
  const known = await readLatestTimes(names);
  const latest: Record<string, number> = {};
  for (const { gz, log = gz, journal } of await names.list()) {
    if (log === undefined || journal === undefined) continue;
    const version = await versionOf(log);
    if (version in known || !signal.aborted)
      latest[version] = known[version] ?? (await findLatest(log, journal));
  }
  const isComplete = Object.keys(latest).every((version) => version in known);
  return isComplete ? undefined : encodeText(zCache, { format: FORMAT, latest_ms: latest });
}

async function findLatest(log: string, journal: string): Promise<number> {
  try {
    const { storedAtNs = 0n } = (await lastBefore(journal, () => true)) ?? {};
    let latestMs = Number(storedAtNs / 1_000_000n);
    const unusual = await findTimestamp(log, (timeMs) => {
      if (timeMs > latestMs) latestMs = timeMs;
      return false;
    });
    return unusual === Number.POSITIVE_INFINITY ? latestMs : UNKNOWN_MS;
  } catch (thrown) {
    // Searches keep reading a damaged file, and report it.
    if (!isUnreadable(thrown)) throw thrown;
    return UNKNOWN_MS;
  }
}
