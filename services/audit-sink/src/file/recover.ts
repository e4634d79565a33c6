import { type FileHandle, rename } from 'node:fs/promises';
import path from 'node:path';
import {
  CHAIN_START,
  type ChainPoint,
  compareWithJournal,
  formatHeader,
  getNextRotationStamp,
  JOURNAL_FORMAT,
  type LogFileNames,
} from '@colonnade/audit-log';
import { replaceFile, syncFolder } from '@colonnade/service-kit/replace-file';
import { FILE_MODE, openForWriting, statInode } from './disk.ts';
import { type JournalEnd, readJournalEnd } from './journal-end.ts';

/** The open log and journal, truncated to the last complete record. */
export type OpenLogAndJournal = {
  log: FileHandle;
  journal: FileHandle;
  inode: string;
  end: number;
  journalEnd: number;
  point: ChainPoint;
  /** The name of the previous journal. */
  previous: string;
};

/**
 * The state in which the log was found: unchanged, not yet started, missing or replaced, or shorter than its journal
 * says.
 */
export type RecoveryState = 'intact' | 'fresh' | 'moved' | 'shrunk';

/**
 * Opens the log as the last writer left it, even if that writer was killed. Lines without a journal record are
 * truncated, and an interrupted rotation is finished.
 * @param initialPoint where the log begins if it has no journal
 */
export async function recoverLog(
  logPath: string,
  names: LogFileNames,
  initialPoint: Omit<ChainPoint, 'head'>,
): Promise<{ files: OpenLogAndJournal; recoveryState: RecoveryState }> {
  await finishRotation(logPath, names);
  const journal = await readJournalEnd(names.journal);
  if (journal === undefined) {
    const newest = (await names.listRotated()).findLast((file) => file.journal !== undefined)?.journal;
    const previousJournal = newest === undefined ? undefined : await readJournalEnd(newest);
    const point =
      previousJournal === undefined ? { ...initialPoint, head: CHAIN_START } : toChainPoint(previousJournal);
    const previous = newest === undefined ? '' : path.basename(newest);
    return {
      files: await startNewLog(logPath, names, point, previous),
      recoveryState: previousJournal === undefined ? 'fresh' : 'intact',
    };
  }
  const log = await statInode(logPath);
  const end = journal.last?.end ?? 0;
  const match =
    log === undefined ? 'else' : await matchLogToJournal(log, end, journal, { log: logPath, ...names });
  if (log !== undefined && match === 'all') {
    return { files: await resumeLog(logPath, names, journal, end, log.inode), recoveryState: 'intact' };
  }
  const recoveryState = match === 'beginning' ? 'shrunk' : 'moved';
  const previous = await archiveJournal(names, recoveryState === 'shrunk' ? logPath : undefined);
  return { files: await startNewLog(logPath, names, toChainPoint(journal), previous), recoveryState };
}

/**
 * Checks whether a log belongs to a journal. It compares inodes first, and falls back to comparing lines in case the
 * files were restored from a backup. A backup copies the log before its journal, so the end of the log may be missing.
 */
async function matchLogToJournal(
  { inode, size }: { inode: string; size: number },
  end: number,
  { header }: JournalEnd,
  files: { log: string; journal: string },
): Promise<'all' | 'beginning' | 'else'> {
  if (inode !== header.inode) return compareWithJournal(files.log, files.journal);
  return size >= end ? 'all' : 'beginning';
}

/** Finishes a rotation that was killed after renaming the journal but before renaming the log. */
async function finishRotation(logPath: string, names: LogFileNames): Promise<void> {
  const newest = (await names.listRotated()).at(-1);
  if (newest?.journal === undefined || newest.log !== undefined || newest.gz !== undefined) return;
  if ((await statInode(names.journal)) !== undefined) return;
  const log = await statInode(logPath);
  const journal = await readJournalEnd(newest.journal);
  if (log === undefined || journal === undefined) return;
  const end = journal.last?.end ?? 0;
  if ((await matchLogToJournal(log, end, journal, { log: logPath, journal: newest.journal })) === 'else')
    return;
  {
    await using handle = await openForWriting(logPath);
    await handle.truncate(Math.min(log.size, end));
    await handle.sync();
  }
  await rename(logPath, names.getRotatedPath(newest.stamp));
  await syncFolder(names.dir);
}

async function resumeLog(
  logPath: string,
  names: LogFileNames,
  journal: JournalEnd,
  end: number,
  inode: string,
): Promise<OpenLogAndJournal> {
  await using onFailure = new AsyncDisposableStack();
  const log = onFailure.use(await openForWriting(logPath));
  const handle = onFailure.use(await openForWriting(names.journal));
  await log.truncate(end);
  await handle.truncate(journal.size);
  await log.sync();
  await handle.sync();
  const { previous } = journal.header;
  const point = toChainPoint(journal);
  onFailure.move();
  return { log, journal: handle, inode, end, journalEnd: journal.size, point, previous };
}

/**
 * Starts a new log and journal. Any non-empty file already at the log's path is moved aside first, since it has no
 * journal.
 */
export async function startNewLog(
  logPath: string,
  names: LogFileNames,
  point: ChainPoint,
  previous: string,
): Promise<OpenLogAndJournal> {
  if (((await statInode(logPath))?.size ?? 0) > 0) await rename(logPath, buildForeignName(logPath));
  const log = await openForWriting(logPath);
  try {
    const { ino, dev } = await log.stat({ bigint: true });
    await log.sync();
    const inode = `${dev}:${ino}`;
    const text = formatHeader({
      format: JOURNAL_FORMAT,
      stream: point.stream,
      seq: point.seq,
      stored_at_ns: String(point.storedAtNs),
      head: point.head,
      inode,
      previous,
    });
    await replaceFile(names.journal, text, { mode: FILE_MODE, draft: `${names.journal}.new` });
    const journal = await openForWriting(names.journal);
    return { log, journal, inode, end: 0, journalEnd: Buffer.byteLength(text), point, previous };
  } catch (error) {
    await log.close();
    throw error;
  }
}

/** Returns a name that can't be mistaken for a rotated file. */
function buildForeignName(logPath: string): string {
  return `${logPath}.foreign-${new Date().toISOString().replaceAll(':', '-')}`;
}

/**
 * Renames the journal as if it had been rotated.
 * @param truncatedLog the journal's log, if it was truncated and should be renamed too
 * @returns the new name, without the directory
 */
export async function archiveJournal(names: LogFileNames, truncatedLog?: string): Promise<string> {
  const rotated = await names.listRotated();
  // A rotation that failed halfway, for example on a full disk, has already renamed the journal.
  if ((await statInode(names.journal)) === undefined) {
    return path.basename(rotated.findLast((file) => file.journal !== undefined)?.journal ?? '');
  }
  const rotatedLog = names.getRotatedPath(getNextRotationStamp(rotated, Date.now()));
  const archived = names.getJournalPath(rotatedLog);
  await rename(names.journal, archived);
  if (truncatedLog !== undefined) await rename(truncatedLog, rotatedLog);
  await syncFolder(names.dir);
  return path.basename(archived);
}

/** Returns the state of the chain at the end of a journal. */
export function toChainPoint({ header, last }: JournalEnd): ChainPoint {
  return {
    stream: header.stream,
    seq: last?.seq ?? header.seq,
    storedAtNs: last?.storedAtNs ?? BigInt(header.stored_at_ns),
    head: last?.head ?? header.head,
  };
}
