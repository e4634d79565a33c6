import { type FileHandle, open, stat } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { listLogSegments, readLogLines } from './files.ts';

export type FollowOptions = {
  /** How many of the most recent matching lines to yield first. */
  last: number;
  /** Whether to keep yielding new lines after reaching the end of the log. */
  follow: boolean;
  matches: (line: string) => boolean;
  signal: AbortSignal;
};

/** The polling interval for new lines. Polling is necessary because not every file system reports changes. */
const POLL_INTERVAL_MS = 200;
const CHUNK_BYTES = 64 * 1024;
const NEWLINE = 0x0a;

/**
 * Yields the last lines of a log, then each new complete line, across rotations. It may yield an unacknowledged line
 * that the writer later truncates.
 * @returns when the signal aborts, or at the end of the log if `follow` is false
 */
export async function* followLog(logPath: string, options: FollowOptions): AsyncGenerator<string> {
  const { last, follow, matches, signal } = options;
  let reader = await openLog(logPath);
  try {
    const recentLines = last === 0 ? [] : await readLastLines(logPath, last, reader, matches);
    yield* recentLines;
    while (follow && !signal.aborted) {
      if (reader === undefined) {
        reader = await openLog(logPath, 0);
      } else {
        yield* reader.readNewLines();
        const stats = await stat(logPath).catch(() => undefined);
        if (stats !== undefined && stats.ino !== reader.inode) {
          // The log was rotated, so lines written since the last read are still in the old file.
          yield* reader.readNewLines();
          await reader.close();
          reader = await openLog(logPath, 0);
          continue;
        }
      }
      await sleep(POLL_INTERVAL_MS, undefined, { signal }).catch(() => {});
    }
  } finally {
    await reader?.close();
  }
}

/** Reads the parts, newest first, until there are enough lines. `reader` has the part that is being written. */
async function readLastLines(
  logPath: string,
  count: number,
  reader: LogReader | undefined,
  matches: (line: string) => boolean,
): Promise<string[]> {
  let lines: string[] = [];
  for await (const { text } of reader?.earlierLines ?? [])
    if (matches(text) && lines.push(text) === count) break;
  lines.reverse();
  for (const { log } of (await listLogSegments(logPath)).toReversed()) {
    if (lines.length === count) break;
    if (log === undefined || log === logPath) continue;
    // The log may have been rotated since it was opened.
    if (reader !== undefined && (await stat(log).catch(() => undefined))?.ino === reader.inode) continue;
    const partLines: string[] = [];
    for await (const line of readLogLines(log)) {
      if (!matches(line)) continue;
      partLines.push(line);
      if (partLines.length > count) partLines.shift();
    }
    lines = [...partLines, ...lines].slice(-count);
  }
  return lines;
}

type Line = { start: number; text: string };

type LogReader = {
  inode: number;
  /** The lines that were complete when the file was opened, newest first. */
  earlierLines: AsyncIterable<Line>;
  readNewLines(): AsyncGenerator<string>;
  close(): Promise<void>;
};

/** @param from the offset to start at; defaults to the end of the last complete line */
async function openLog(logPath: string, from?: 0): Promise<LogReader | undefined> {
  const handle = await open(logPath, 'r').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined;
    throw error;
  });
  if (handle === undefined) return undefined;
  await using onFailure = new AsyncDisposableStack();
  onFailure.use(handle);
  const { ino: inode, size } = await handle.stat();
  const earlierLines = readLinesBackward(handle, from ?? size);
  let position = (await earlierLines.next()).value?.start ?? 0;
  onFailure.move();
  return {
    inode,
    earlierLines,
    async *readNewLines() {
      const { size: currentSize } = await handle.stat();
      // The writer has truncated lines that were not in the journal yet.
      if (currentSize < position) position = currentSize;
      let rest = Buffer.alloc(0);
      for (let offset = position; ;) {
        const { bytesRead, buffer } = await handle.read(Buffer.alloc(CHUNK_BYTES), 0, CHUNK_BYTES, offset);
        if (bytesRead === 0) return;
        offset += bytesRead;
        rest = Buffer.concat([rest, buffer.subarray(0, bytesRead)]);
        for (let lineEnd = rest.indexOf(NEWLINE); lineEnd >= 0; lineEnd = rest.indexOf(NEWLINE)) {
          const line = rest.subarray(0, lineEnd).toString('utf8');
          rest = rest.subarray(lineEnd + 1);
          position += lineEnd + 1;
          yield line;
        }
      }
    },
    close: () => handle.close(),
  };
}

/** Yields the lines, newest first. The first one is what follows the last newline, so it is empty or unfinished. */
async function* readLinesBackward(handle: FileHandle, size: number): AsyncGenerator<Line, undefined> {
  const laterChunks: Buffer[] = [];
  const takeText = (head: Buffer) => Buffer.concat([head, ...laterChunks.splice(0)]).toString('utf8');
  for (let offset = size; offset > 0;) {
    const length = Math.min(CHUNK_BYTES, offset);
    offset -= length;
    const { bytesRead, buffer } = await handle.read(Buffer.alloc(length), 0, length, offset);
    let chunk = buffer.subarray(0, bytesRead);
    for (let index = chunk.lastIndexOf(NEWLINE); index >= 0; index = chunk.lastIndexOf(NEWLINE)) {
      yield { start: offset + index + 1, text: takeText(chunk.subarray(index + 1)) };
      chunk = chunk.subarray(0, index);
    }
    laterChunks.unshift(chunk);
  }
  yield { start: 0, text: takeText(Buffer.alloc(0)) };
}
