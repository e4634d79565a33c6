import { type FileHandle, open } from 'node:fs/promises';
import { ColonnadeError } from '@colonnade/contracts';
import { isUnreadableFileError } from './files.ts';
import { findNeedles, type Needles } from './needles.ts';

/** Small enough to stay in the processor's cache between the read and the search. */
const WINDOW_BYTES = 1024 * 1024;
/** More than the longest needle. */
const OVERLAP_BYTES = 256;
const MAX_SPARE_WINDOWS = 4;

/** Reused, because touching fresh memory costs more than the search does. */
const spareWindows: Buffer[] = [];

/** @throws ColonnadeError `not_found`, like `readChunks` */
export async function openLogFile(file: string): Promise<FileHandle> {
  try {
    return await open(file);
  } catch (error) {
    if (!isUnreadableFileError(error)) throw error;
    const reason = (error as Error).message;
    throw new ColonnadeError('not_found', `${file} cannot be read completely: ${reason}`, { cause: error });
  }
}

/** Returns fewer bytes if the file ends earlier. */
export async function readRange(file: FileHandle, from: number, to: number): Promise<Buffer> {
  const buffer = Buffer.allocUnsafe(Math.max(0, to - from));
  const { bytesRead } = await file.read(buffer, 0, buffer.length, from);
  return buffer.subarray(0, bytesRead);
}

/** Like `findNeedles`, for a range of an uncompressed file. It may also return offsets just past the range. */
export async function scanFile(
  file: FileHandle,
  from: number,
  to: number,
  needles: Needles,
): Promise<number[]> {
  const offsets: number[][] = [];
  let next = from;
  const scanWindows = async () => {
    const window = spareWindows.pop() ?? Buffer.allocUnsafeSlow(WINDOW_BYTES + OVERLAP_BYTES);
    while (next < to) {
      const start = next;
      next += WINDOW_BYTES;
      const length = Math.min(to - start, WINDOW_BYTES) + OVERLAP_BYTES;
      const { bytesRead } = await file.read(window, 0, length, start);
      if (bytesRead === 0) break;
      offsets.push(findNeedles(window.subarray(0, bytesRead), needles).map((offset) => start + offset));
    }
    if (spareWindows.length < MAX_SPARE_WINDOWS) spareWindows.push(window);
  };
  // One window is read while the other is searched.
  await Promise.all([scanWindows(), scanWindows()]);
  return offsets.flat().sort((a, b) => a - b);
}
