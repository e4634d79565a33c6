import { rename } from 'node:fs/promises';
import path from 'node:path';
import {
  type ChainPoint,
  type FileNames,
  type KnownStretches,
  nextStamp,
  noteStretches,
} from '@colonnade/audit-log';
import { syncFolder } from '@colonnade/service-kit/replace-file';
import { buildChunk, type Chunk, countFitting, type Entry } from './chunk.ts';
import { inodeOf, writeAt } from './disk.ts';
import { archiveJournal, begin, type OpenFiles } from './recover.ts';

export type WriterOptions = {
  path: string;
  names: FileNames;
  /** A log is rotated before it would grow beyond this, bytes. */
  maxBytes: number;
  /** Whether data and journal are on the disk, and not only with the system, before `append` returns. */
  sync: boolean;
  /** Learns where the routine records were written. */
  known?: KnownStretches;
  onRotated: (file: string) => void;
  /** Someone moved, deleted or shortened the log under us, or wrote to it. */
  onReplaced: (how: 'moved' | 'deleted' | 'shrunk' | 'grown') => void;
  /** The record of what a log lost, from the journal it had. @param size bytes it has now; undefined when it is gone */
  describeLoss: (journal: string, size: number | undefined) => Promise<readonly Entry[]>;
};

/** The one writer of a log. Not for two calls at once. */
export type Writer = {
  point(): ChainPoint;
  /** Writes the entries and takes them out of the list: after a throw the same call goes on with the rest. */
  append(entries: Entry[]): Promise<void>;
  /** Begins a new file with another place in the stream: the old numbering has ended. */
  startOver(point: Omit<ChainPoint, 'head'>): Promise<void>;
  /** Writes down what the log lost that was found shorter, or not at all, at the start. */
  noteLoss(): Promise<void>;
  /** Looks whether the log is still under its name, and makes it anew when not. */
  reopen(): Promise<void>;
  close(): Promise<void>;
};

type State = {
  files: OpenFiles;
  /** An earlier write failed half way: what stands beyond `end` is not ours to keep. */
  torn: boolean;
  /** Records about the file itself; they come before anything else. */
  notes: Entry[];
  /** Set while the files are closed and the next ones could not be begun, as on a full disk. */
  beginNext?: (() => Promise<void>) | undefined;
};

export function createWriter(opened: OpenFiles, options: WriterOptions): Writer {
  const state: State = { files: opened, torn: false, notes: [] };
  const append = async (entries: Entry[]) => {
    while (entries.length + state.notes.length > 0) {
      await reopen(state, options);
      const { end } = state.files;
      const queue = state.notes.length > 0 ? state.notes : entries;
      const fitting = countFitting(queue, options.maxBytes - end);
      if (fitting === 0 && end > 0) {
        await rotate(state, options, state.files.point);
        continue;
      }
      const count = Math.max(1, fitting);
      const chunk = buildChunk(queue.slice(0, count), state.files);
      if (await writeChunk(state, chunk, options)) queue.splice(0, count);
    }
  };
  return {
    point: () => state.files.point,
    append,
    reopen: () => reopen(state, options),
    startOver: (point) => rotate(state, options, { ...point, head: state.files.point.head }),
    async noteLoss() {
      await collectLoss(state, options);
      await append([]);
    },
    close: () => closeFiles(state.files),
  };
}

async function reopen(state: State, options: WriterOptions): Promise<void> {
  await state.beginNext?.();
  const there = await inodeOf(options.path);
  const { log, inode, end, point } = state.files;
  if (there?.inode !== inode || there.size < end) {
    const shrunk = there?.inode === inode;
    const deleted = !shrunk && (await log.stat()).nlink === 0;
    const previous = await archiveJournal(options.names, shrunk ? options.path : undefined);
    await beginAnew(state, options, { point, previous }, async () => {
      options.onReplaced(shrunk ? 'shrunk' : deleted ? 'deleted' : 'moved');
      if (shrunk || deleted) await collectLoss(state, options);
    });
    return;
  }
  if (!state.torn && there.size === end) return;
  if (!state.torn) options.onReplaced('grown');
  await cut(state.files);
  state.torn = false;
}

async function rotate(state: State, options: WriterOptions, point: ChainPoint): Promise<void> {
  const { names } = options;
  await state.beginNext?.();
  if (state.torn) await cut(state.files);
  const rotated = names.rotatedAt(nextStamp(await names.list(), Date.now()));
  const journal = names.journalOf(rotated);
  // In this order a kill in between can be told from everything else, and is put right at the next start.
  await rename(names.journal, journal);
  await rename(options.path, rotated);
  await syncFolder(names.dir);
  await beginAnew(state, options, { point, previous: path.basename(journal) }, () =>
    options.onRotated(rotated),
  );
}

async function beginAnew(
  state: State,
  options: WriterOptions,
  { point, previous }: Pick<OpenFiles, 'point' | 'previous'>,
  onBegun: () => void | Promise<void>,
): Promise<void> {
  // First, because a deleted log gives its space back only when it is closed.
  await closeFiles(state.files);
  state.beginNext = async () => {
    state.files = await begin(options.path, options.names, point, previous);
    state.torn = false;
    state.beginNext = undefined;
    await onBegun();
  };
  await state.beginNext();
}

async function collectLoss(state: State, { names, describeLoss }: WriterOptions): Promise<void> {
  const journal = path.join(names.dir, state.files.previous);
  const left = await inodeOf(journal.slice(0, -path.extname(journal).length));
  state.notes.push(...(await describeLoss(journal, left?.size)));
}

/** @returns false when the log is in no folder any more, so that nothing is written */
async function writeChunk(state: State, chunk: Chunk, { sync, known }: WriterOptions): Promise<boolean> {
  const { files } = state;
  const { log, journal, end, journalEnd } = files;
  state.torn = true;
  try {
    await writeAt(log, chunk.data, end);
    if (sync) await log.datasync();
    // Deleted between our look and now: what was written is in no folder.
    if ((await log.stat()).nlink === 0) return false;
    await writeAt(journal, chunk.records, journalEnd);
    if (sync) await journal.datasync();
  } catch (thrown) {
    // Readers of the log must see no half line, and a full disk may keep it there for long.
    await cut(files).catch(() => {});
    throw thrown;
  }
  state.files = {
    ...files,
    end: end + chunk.data.length,
    journalEnd: journalEnd + chunk.records.length,
    point: chunk.point,
  };
  state.torn = false;
  // A new log may have the inode of a removed one.
  if (end === 0) known?.set(files.inode, []);
  if (known !== undefined) noteStretches(known, files.inode, chunk.stretches);
  return true;
}

/** Takes away what a failed write left. */
async function cut({ log, journal, end, journalEnd }: OpenFiles): Promise<void> {
  await log.truncate(end);
  await journal.truncate(journalEnd);
}

async function closeFiles({ log, journal }: OpenFiles): Promise<void> {
  await log.close().catch(() => {});
  await journal.close().catch(() => {});
}
