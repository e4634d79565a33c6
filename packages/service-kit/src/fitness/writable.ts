import { randomUUID } from 'node:crypto';
import { open, unlink } from 'node:fs/promises';
import path from 'node:path';

/** Larger than the scraps that a full disk has left. */
const PROBE_BYTES = 128 * 1024;

/** @throws Error if the folder's disk is full or read-only */
export async function checkWritable(folder: string): Promise<void> {
  const file = path.join(folder, `.probe-${randomUUID()}`);
  try {
    await using handle = await open(file, 'wx', 0o600);
    // Unlink first, so that a crash during the write leaves nothing behind.
    await unlink(file);
    await handle.writeFile(Buffer.alloc(PROBE_BYTES));
  } catch (cause) {
    throw new Error(`cannot write to ${folder} (${(cause as NodeJS.ErrnoException).code})`, { cause });
  }
}
