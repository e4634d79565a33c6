import { type FileHandle, open, stat } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { listLogParts, readLogLines } from './files.ts';

export type FollowOptions = {
  /** How many of the most recent matching lines to yield first. */
  last: number;
  /** Whether to keep yielding new lines after reaching the end of the log. */
  follow: boolean;
  matches: (line: string) => boolean;
  signal: AbortSignal;
};

/** The polling interval for new lines. Polling is necessary because not every file system reports changes. */
const LOOK_MS = 200;
const CHUNK_BYTES = 64 * 1024;
const LINE_END = 0x0a;

/**
 * Yields the last lines of a log, then each new complete line, across rotations. It may yield an unacknowledged line
 * that the writer later truncates.
 * @returns when the signal aborts, or at the end of the log if `follow` is false
 */
export async function* followLog(logPath: string, options: FollowOptions): AsyncGenerator<string> {
  const { last, follow, matches, signal } = options;
  let reading = await openLog(logPath);
  try {
    const before = last === 0 ? [] : await lastLines(logPath, last, reading?.end ?? 0, matches);
    yield* before;
    while (follow && !signal.aborted) {
      if (reading === undefined) {
        reading = await openLog(logPath, 0);
      } else {
        yield* reading.more();
        const now = await stat(logPath).catch(() => undefined);
        if (now !== undefined && now.ino !== reading.inode) {
          // The log was rotated, so lines written since the last read are still in the old file.
          yield* reading.more();
          await reading.close();
          reading = await openLog(logPath, 0);
          continue;
        }
      }
      await sleep(LOOK_MS, undefined, { signal }).catch(() => {});
    }
  } finally {
    await reading?.close();
  }
}

/**
 * Reads the parts, newest first, until there are enough lines. The part that is being written is read only up to `end`.
 */
async function lastLines(
  logPath: string,
  count: number,
  end: number,
  matches: (line: string) => boolean,
): Promise<string[]> {
  let found: string[] = [];
  const parts = await listLogParts(logPath);
  for (const [i, { log }] of parts.toReversed().entries()) {
    if (log === undefined) continue;
    const own: string[] = [];
    let at = 0;
    for await (const line of readLogLines(log)) {
      at += Buffer.byteLength(line) + 1;
      if (i === 0 && at > end) break;
      if (!matches(line)) continue;
      own.push(line);
      if (own.length > count) own.shift();
    }
    found = [...own, ...found].slice(-count);
    if (found.length === count) break;
  }
  return found;
}

type Reading = {
  inode: number;
  /** The end offset of the last complete line when the file was opened. */
  end: number;
  more(): AsyncGenerator<string>;
  close(): Promise<void>;
};

/** @param from the offset to start at; defaults to the end of the last complete line */
async function openLog(logPath: string, from?: number): Promise<Reading | undefined> {
  const handle = await open(logPath, 'r').catch((thrown: NodeJS.ErrnoException) => {
    if (thrown.code === 'ENOENT') return undefined;
    throw thrown;
  });
  if (handle === undefined) return undefined;
  const { ino: inode, size } = await handle.stat();
  const end = from ?? (await endOfLines(handle, size));
  let position = end;
  return {
    inode,
    end,
    async *more() {
      const { size: now } = await handle.stat();
      // The writer has truncated lines that were not in the journal yet.
      if (now < position) position = now;
      let rest = Buffer.alloc(0);
      for (let at = position; ; ) {
        const { bytesRead, buffer } = await handle.read(Buffer.alloc(CHUNK_BYTES), 0, CHUNK_BYTES, at);
        if (bytesRead === 0) return;
        at += bytesRead;
        rest = Buffer.concat([rest, buffer.subarray(0, bytesRead)]);
        for (let stop = rest.indexOf(LINE_END); stop >= 0; stop = rest.indexOf(LINE_END)) {
          const line = rest.subarray(0, stop).toString('utf8');
          rest = rest.subarray(stop + 1);
          position += stop + 1;
          yield line;
        }
      }
    },
    close: () => handle.close(),
  };
}

async function endOfLines(handle: FileHandle, size: number): Promise<number> {
  const buffer = Buffer.alloc(CHUNK_BYTES);
  for (let end = size; end > 0; ) {
    const start = Math.max(0, end - CHUNK_BYTES);
    const { bytesRead } = await handle.read(buffer, 0, end - start, start);
    const found = buffer.subarray(0, bytesRead).lastIndexOf(LINE_END);
    if (found >= 0) return start + found + 1;
    end = start;
  }
  return 0;
}
