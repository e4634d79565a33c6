import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  getLogFileNames,
  isKeptFilePresent,
  type LogSegment,
  listLogSegments,
  readKeptIndex,
  toKeptSegment,
} from '@colonnade/audit-log';
import { ColonnadeError, type ServiceVitals } from '@colonnade/contracts';
import { readJournalEnd } from './journal-end.ts';

/** Retention removes a log just before its journal, so a file counts only if it is still missing after this long. */
const SETTLE_MS = 200;

/**
 * Lists the log files that another program has moved or deleted, oldest first. Their journals show where they belong.
 * @param sinceMs leaves out the files whose last record was stored before this time
 */
export async function listMissingFiles(logPath: string, sinceMs = 0): Promise<string[]> {
  return [...(await listMissingKeptFiles(logPath, sinceMs)), ...(await listMissingLogs(logPath, sinceMs))];
}

async function listMissingKeptFiles(logPath: string, sinceMs: number): Promise<string[]> {
  const names = getLogFileNames(logPath);
  const stored = await readKeptIndex(names.keptIndex);
  const missing = stored?.index?.files.filter(
    (file) => file.end_ms >= sinceMs && !isKeptFilePresent(names, file),
  );
  // A new index may have replaced the files in the meantime.
  if (!missing?.length || (await readKeptIndex(names.keptIndex))?.digest !== stored?.digest) return [];
  return missing.map((file) => toKeptSegment(names, file).log);
}

async function listMissingLogs(logPath: string, sinceMs: number): Promise<string[]> {
  const suspects = new Set((await listOrphans(logPath)).map(({ name }) => name));
  if (suspects.size === 0) return [];
  await sleep(SETTLE_MS);
  const missing: string[] = [];
  for (const { name, journal = '' } of await listOrphans(logPath)) {
    if (suspects.has(name) && (await hasRecordsSince(journal, sinceMs)))
      missing.push(path.join(path.dirname(logPath), name));
  }
  return missing;
}

/** Adds the missing files to the vitals, and never throws. */
export async function withMissingFiles(logPath: string, vitals: ServiceVitals): Promise<ServiceVitals> {
  if (logPath === '-') return vitals;
  try {
    const missing = await listMissingFiles(logPath);
    const newest = missing.at(-1);
    return newest ? { ...vitals, missing_audit_files: { count: missing.length, newest } } : vitals;
  } catch (error) {
    const cause = String((error as NodeJS.ErrnoException).code);
    return { ...vitals, unreadable: [...(vitals.unreadable ?? []), { path: logPath, cause }] };
  }
}

async function listOrphans(logPath: string): Promise<LogSegment[]> {
  try {
    return (await listLogSegments(logPath)).filter(({ log, journal }) => !log && journal);
  } catch (error) {
    // The writer creates the folder, and reports its loss.
    if (error instanceof ColonnadeError && error.code === 'not_found') return [];
    throw error;
  }
}

async function hasRecordsSince(journal: string, sinceMs: number): Promise<boolean> {
  try {
    const last = (await readJournalEnd(journal))?.last;
    return last !== undefined && last.end > 0 && Number(last.storedAtNs / 1_000_000n) >= sinceMs;
  } catch (error) {
    // A damaged journal can't show that nothing is missing.
    if (error instanceof ColonnadeError) return true;
    throw error;
  }
}
