import type { Stats } from 'node:fs';
import { constants, type FileHandle, open, stat } from 'node:fs/promises';

export const FILE_MODE = 0o600;

/** Opens a file for positional reads and writes, creating it if necessary. */
export function openForWriting(file: string): Promise<FileHandle> {
  return open(file, constants.O_RDWR | constants.O_CREAT, FILE_MODE);
}

/**
 * Gives a new file the permissions of the one that it follows, such as read access for a log shipper's group. They are
 * not copied if the groups differ, because they would then apply to other people.
 */
export async function inheritFileMode(
  handle: FileHandle,
  previous: Pick<Stats, 'mode' | 'gid'>,
): Promise<void> {
  const { mode, gid } = await handle.stat();
  const desiredMode = (previous.mode & 0o066) | FILE_MODE;
  if (gid === previous.gid && (mode & 0o666) !== desiredMode) await handle.chmod(desiredMode);
}

/** Writes all the bytes at an offset, continuing after partial writes. */
export async function writeAt(handle: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
  for (let offset = 0; offset < bytes.length;) {
    const { bytesWritten } = await handle.write(bytes, offset, bytes.length - offset, position + offset);
    offset += bytesWritten;
  }
}

/** Returns a file's inode and size, or undefined if the file does not exist. */
export async function statInode(file: string): Promise<{ inode: string; size: number } | undefined> {
  try {
    const { ino, dev, size } = await stat(file, { bigint: true });
    return { inode: `${dev}:${ino}`, size: Number(size) };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}
