import { type RawLine, readChunks, readRawLines } from './files.ts';
import { type JournalRecord, parseRecord } from './journal.ts';

/**
 * Reads lines like `readRawLines`, but without a promise for each one, which would cost half as much as hashing it.
 * Call it as `reader.take() ?? (await reader.read())`.
 */
export type LineReader = AsyncDisposable & {
  /** Returns the next line if it is already in memory. */
  take(): RawLine | undefined;
  /** Returns the next line, or undefined at the end of the file. */
  read(): Promise<RawLine | undefined>;
};

const LARGE_CHUNK_BYTES = 1024 * 1024;
const NEWLINE = 0x0a;

/** `read` throws the same errors as `readChunks`. */
export function openLineReader(file: string, from = 0): LineReader {
  const chunks = readChunks(file, from, LARGE_CHUNK_BYTES);
  let chunk: Buffer = Buffer.alloc(0);
  let start = 0;
  const take = (): RawLine | undefined => {
    const end = chunk.indexOf(NEWLINE, start);
    if (end < 0) return undefined;
    const bytes = chunk.subarray(start, end);
    start = end + 1;
    return { bytes, ended: true };
  };
  return {
    take,
    async read() {
      const pieces: Buffer[] = [];
      for (;;) {
        const line = take();
        if (line !== undefined) return { bytes: Buffer.concat([...pieces, line.bytes]), ended: true };
        if (start < chunk.length) pieces.push(chunk.subarray(start));
        const next = await chunks.next();
        chunk = next.done ? Buffer.alloc(0) : next.value;
        start = 0;
        if (next.done)
          return pieces.length === 0 ? undefined : { bytes: Buffer.concat(pieces), ended: false };
      }
    },
    async [Symbol.asyncDispose]() {
      await chunks.return(undefined);
    },
  };
}

/** @throws the same errors as `readChunks` */
export async function readFirstLine(file: string): Promise<RawLine | undefined> {
  for await (const line of readRawLines(file)) return line;
  return undefined;
}

/** Returns undefined unless the line is a complete record. */
export function parseRecordLine(line: RawLine | undefined): JournalRecord | undefined {
  return line?.ended ? parseRecord(line.bytes.toString('latin1')) : undefined;
}
