import { rename } from 'node:fs/promises';
import path from 'node:path';
import {
  type ChainPoint,
  cacheStretches,
  getNextRotationStamp,
  type LogFileNames,
  type StretchCache,
  selectRecurringStretches,
} from '@colonnade/audit-log';
import { syncFolder } from '@colonnade/service-kit/replace-file';
import { buildChunk, countEntriesThatFit, type LogChunk, type LogEntry } from './chunk.ts';
import { inheritFileMode, statInode, writeAt } from './disk.ts';
import { archiveJournal, type OpenLogAndJournal, startNewLog } from './recover.ts';

export type LogWriterOptions = {
  path: string;
  names: LogFileNames;
  /** The log is rotated before it would exceed this size. */
  maxBytes: number;
  /** Whether `append` syncs the log and the journal to disk before it returns. */
  sync: boolean;
  /** The search cache, which is told where routine records are written. */
  stretchCache?: StretchCache;
  onRotated: (file: string) => void;
  /** Called when another program has moved, deleted, truncated or appended to the log. */
  onReplaced: (change: 'moved' | 'deleted' | 'shrunk' | 'grown') => void;
  /**
   * Builds gap entries for the lines that a log lost, based on its journal.
   * @param size the log's current size in bytes, or undefined if it is gone
   */
  buildLossEntries: (journal: string, size: number | undefined) => Promise<readonly LogEntry[]>;
};

/** The only writer of a log. Calls must not overlap. */
export type LogWriter = {
  getPoint(): ChainPoint;
  /**
   * Writes the entries, removing each from the array once it is written, so that a retry after an error continues with
   * the rest.
   */
  append(entries: LogEntry[]): Promise<void>;
  /** Syncs what has been appended to the current file, even if `sync` is off. */
  sync(): Promise<void>;
  /** Starts a new file at the given stream position, for when the stream's sequence numbers have been reset. */
  startOver(point: Omit<ChainPoint, 'head'>): Promise<void>;
  /** Records the lines that were lost from a log that was truncated or missing at startup. */
  recordLoss(): Promise<void>;
  /** Checks that the log is still at its path, and starts a new file if it is not. */
  reopen(): Promise<void>;
  close(): Promise<void>;
};

type State = {
  files: OpenLogAndJournal;
  /** Set if a write failed halfway, so that anything past `end` must be discarded. */
  torn: boolean;
  /** Gap records about the file itself, which are written before anything else. */
  pendingGaps: LogEntry[];
  /** Set when the old files are closed but the new ones could not be created, for example on a full disk. */
  openNextFile?: (() => Promise<void>) | undefined;
};

export function createLogWriter(openFiles: OpenLogAndJournal, options: LogWriterOptions): LogWriter {
  const state: State = { files: openFiles, torn: false, pendingGaps: [] };
  const append = async (entries: LogEntry[]) => {
    while (entries.length + state.pendingGaps.length > 0) {
      await reopen(state, options);
      const { end } = state.files;
      const queue = state.pendingGaps.length > 0 ? state.pendingGaps : entries;
      const fittingCount = countEntriesThatFit(queue, options.maxBytes - end);
      if (fittingCount === 0 && end > 0) {
        await rotate(state, options, state.files.point);
        continue;
      }
      const count = Math.max(1, fittingCount);
      const chunk = buildChunk(queue.slice(0, count), state.files);
      if (await writeChunk(state, chunk, options)) queue.splice(0, count);
    }
  };
  return {
    getPoint: () => state.files.point,
    append,
    async sync() {
      await state.files.log.datasync();
      await state.files.journal.datasync();
    },
    reopen: () => reopen(state, options),
    startOver: (point) => rotate(state, options, { ...point, head: state.files.point.head }),
    async recordLoss() {
      await collectLoss(state, options);
      await append([]);
    },
    close: () => closeFiles(state.files),
  };
}

async function reopen(state: State, options: LogWriterOptions): Promise<void> {
  await state.openNextFile?.();
  const fileOnDisk = await statInode(options.path);
  const { log, inode, end, point } = state.files;
  if (fileOnDisk?.inode !== inode || fileOnDisk.size < end) {
    const shrunk = fileOnDisk?.inode === inode;
    const deleted = !shrunk && (await log.stat()).nlink === 0;
    const previous = await archiveJournal(options.names, shrunk ? options.path : undefined);
    await startNextFile(state, options, { point, previous }, async () => {
      options.onReplaced(shrunk ? 'shrunk' : deleted ? 'deleted' : 'moved');
      if (shrunk || deleted) await collectLoss(state, options);
    });
    return;
  }
  if (!state.torn && fileOnDisk.size === end) return;
  if (!state.torn) options.onReplaced('grown');
  await truncatePartialWrite(state.files);
  state.torn = false;
}

async function rotate(state: State, options: LogWriterOptions, point: ChainPoint): Promise<void> {
  const { names } = options;
  await state.openNextFile?.();
  if (state.torn) await truncatePartialWrite(state.files);
  const rotated = names.getRotatedPath(getNextRotationStamp(await names.listRotated(), Date.now()));
  const journal = names.getJournalPath(rotated);
  // Rename the journal first, so that the next start can recognize and finish an interrupted rotation.
  await rename(names.journal, journal);
  await rename(options.path, rotated);
  await syncFolder(names.dir);
  await startNextFile(state, options, { point, previous: path.basename(journal) }, () =>
    options.onRotated(rotated),
  );
}

async function startNextFile(
  state: State,
  options: LogWriterOptions,
  { point, previous }: Pick<OpenLogAndJournal, 'point' | 'previous'>,
  onStarted: () => void | Promise<void>,
): Promise<void> {
  const previousStats = { log: await state.files.log.stat(), journal: await state.files.journal.stat() };
  // Close first, because a deleted log frees its disk space only once it is closed.
  await closeFiles(state.files);
  state.openNextFile = async () => {
    state.files = await startNewLog(options.path, options.names, point, previous);
    state.torn = false;
    state.openNextFile = undefined;
    await onStarted();
    await inheritFileMode(state.files.log, previousStats.log);
    await inheritFileMode(state.files.journal, previousStats.journal);
  };
  await state.openNextFile();
}

async function collectLoss(state: State, { names, buildLossEntries }: LogWriterOptions): Promise<void> {
  const journal = path.join(names.dir, state.files.previous);
  const remainingLog = await statInode(journal.slice(0, -path.extname(journal).length));
  state.pendingGaps.push(...(await buildLossEntries(journal, remainingLog?.size)));
}

/** @returns false if the log has been deleted, in which case the chunk does not count as written */
async function writeChunk(
  state: State,
  chunk: LogChunk,
  { sync, stretchCache }: LogWriterOptions,
): Promise<boolean> {
  const { files } = state;
  const { log, journal, end, journalEnd } = files;
  state.torn = true;
  try {
    await writeAt(log, chunk.data, end);
    if (sync) await log.datasync();
    // The log was deleted since the last check, so the data went to an unlinked file.
    if ((await log.stat()).nlink === 0) return false;
    await writeAt(journal, chunk.records, journalEnd);
    if (sync) await journal.datasync();
  } catch (error) {
    // Truncate now, because readers must not see a partial line and a full disk may delay the retry for a long time.
    await truncatePartialWrite(files).catch(() => {});
    throw error;
  }
  state.files = {
    ...files,
    end: end + chunk.data.length,
    journalEnd: journalEnd + chunk.records.length,
    point: chunk.point,
  };
  state.torn = false;
  if (stretchCache === undefined) return true;
  for (const [cache, stretches] of [
    [stretchCache, chunk.stretches],
    [selectRecurringStretches(stretchCache), chunk.recurringStretches],
  ] as const) {
    // A new log may reuse the inode of a removed one.
    if (end === 0) cache.set(files.inode, []);
    cacheStretches(cache, files.inode, stretches);
  }
  return true;
}

/** Removes whatever a failed write left behind. */
async function truncatePartialWrite({ log, journal, end, journalEnd }: OpenLogAndJournal): Promise<void> {
  await log.truncate(end);
  await journal.truncate(journalEnd);
}

async function closeFiles({ log, journal }: OpenLogAndJournal): Promise<void> {
  await log.close().catch(() => {});
  await journal.close().catch(() => {});
}
