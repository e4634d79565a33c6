import type { ChainPoint, LogFileNames } from '@colonnade/audit-log';
import type { AuditGap } from '@colonnade/contracts';
import { type JournalEnd, readJournalEnd } from './journal-end.ts';
import { toChainPoint } from './recover.ts';

/**
 * Finds a gap that has not been recorded in the log yet: a recreated stream, reused sequence numbers, or records from
 * before the first file. Such a gap is left behind when a writer is killed between creating a file and writing its
 * first record.
 * @param point the current end of the log
 */
export async function findUnreportedGap(
  names: LogFileNames,
  point: ChainPoint,
): Promise<Omit<AuditGap, 'backend'> | undefined> {
  const rotatedJournals = (await names.listRotated()).flatMap(({ journal }) => journal ?? []);
  let oldest: JournalEnd | undefined;
  for (const file of [names.journal, ...rotatedJournals.reverse()]) {
    const end = await readJournalEnd(file);
    if (end === undefined) continue;
    if (end.last !== undefined) return findGapBetween(toChainPoint(end), point);
    oldest = end;
  }
  // If rotation removed the earlier files, nothing is known about them.
  if (oldest?.header.previous !== '' || point.seq === 0) return undefined;
  return { reason: 'before_this_file', from: 1, to: point.seq, count: point.seq };
}

function findGapBetween(before: ChainPoint, current: ChainPoint): Omit<AuditGap, 'backend'> | undefined {
  if (before.stream !== current.stream) {
    return { reason: 'stream_recreated', from: before.seq, to: current.seq, count: 0 };
  }
  if (before.seq === current.seq) return undefined;
  return { reason: 'stream_went_back', from: current.seq + 1, to: before.seq, count: 0 };
}
