import type { AuditCoverage } from '@colonnade/contracts';
import { getLogFileNames, isUnreadableFileError, readJournalHeader } from './files.ts';
import { isStartOfStream, type JournalHeader } from './journal.ts';
import { isKeptFilePresent, readLogLayout } from './kept-index.ts';

/**
 * Says how far back a log goes, if a period begins before that. `coverage` is empty if the log has the whole period, or
 * everything that was ever recorded. `wasPruned` is false if the earlier records were never in this log.
 * @throws the same errors as `listReadableLogSegments`
 */
export async function readLogCoverage(
  logPath: string,
  sinceMs = 0,
): Promise<{ coverage: AuditCoverage; wasPruned: boolean }> {
  const { index, full } = await readLogLayout(logPath);
  const header = await readFirstHeader(full.flatMap(({ journal }) => journal ?? []));
  const startMs = Number(BigInt(header?.stored_at_ns ?? 0) / 1_000_000n);
  if (header === undefined || isStartOfStream(header) || sinceMs > startMs)
    return { coverage: {}, wasPruned: false };
  const coverage: AuditCoverage = { complete_since: new Date(startMs).toISOString() };
  // If files were removed without being copied, some changes are missing between the kept records and the full log.
  if (index?.source?.head === header.head) {
    const lastMissing = index.files.findLast((file) => !isKeptFilePresent(getLogFileNames(logPath), file));
    const keptMs = Math.max(index.since_ms, lastMissing?.end_ms ?? 0);
    if (keptMs < startMs) coverage.kept_since = new Date(keptMs).toISOString();
    const lookupsMs = Math.min(startMs, index.lookups_since_ms ?? index.overflow?.rotated_ms ?? 0);
    if (keptMs < lookupsMs) coverage.lookups_since = new Date(lookupsMs).toISOString();
  }
  return { coverage, wasPruned: header.previous !== '' };
}

async function readFirstHeader(journals: readonly string[]): Promise<JournalHeader | undefined> {
  for (const journal of journals) {
    const header = await readJournalHeader(journal).catch((error: unknown) => {
      if (!isUnreadableFileError(error)) throw error;
    });
    if (header) return header;
  }
  return undefined;
}
