import type { ChainPoint, FileNames } from '@colonnade/audit-log';
import type { Gap } from '@colonnade/contracts';
import { type JournalEnd, readJournalEnd } from './journal-end.ts';
import { pointOf } from './recover.ts';

/**
 * Finds what a file's first record must report and no record has reported yet: a new stream or numbering, or records
 * before the very first file. So it is not lost when a writer is killed between creating the file and its first record.
 * @param place where the log stands now
 */
export async function findUnsaid(
  names: FileNames,
  point: ChainPoint,
): Promise<Omit<Gap, 'backend'> | undefined> {
  const older = (await names.list()).flatMap(({ journal }) => journal ?? []);
  let oldest: JournalEnd | undefined;
  for (const file of [names.journal, ...older.reverse()]) {
    const end = await readJournalEnd(file);
    if (end === undefined) continue;
    if (end.last !== undefined) return changeOf(pointOf(end), point);
    oldest = end;
  }
  // Rotation may have removed what was before: then nothing is known of it.
  if (oldest?.header.previous !== '' || point.seq === 0) return undefined;
  return { reason: 'before_this_file', from: 1, to: point.seq, count: point.seq };
}

function changeOf(before: ChainPoint, now: ChainPoint): Omit<Gap, 'backend'> | undefined {
  if (before.stream !== now.stream) {
    return { reason: 'stream_recreated', from: before.seq, to: now.seq, count: 0 };
  }
  if (before.seq === now.seq) return undefined;
  return { reason: 'stream_went_back', from: now.seq + 1, to: before.seq, count: 0 };
}
