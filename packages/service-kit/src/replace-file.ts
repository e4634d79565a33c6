import { randomBytes } from 'node:crypto';
import { closeSync, constants, fsyncSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { open, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';

export type ReplaceFileOptions = {
  /** The permissions of the new file, minus the umask. The draft is created with them too. */
  mode: number;
  /**
   * The temporary file, which must be in the same folder. Defaults to `FILE.RANDOM.new`. A killed process leaves its
   * draft behind, but if the name is fixed, the next writer overwrites it.
   */
  draft?: string;
  /** If false, nothing is synced, so a power failure may lose the file. */
  sync?: boolean;
};

const FOLDER_OPEN_FLAGS = constants.O_RDONLY | constants.O_DIRECTORY;

/**
 * Atomically creates or replaces a file. Readers see either the old content or the new, even after a power failure.
 * @throws whatever the file system or the content throws, after removing the draft
 */
export async function replaceFile(
  file: string,
  content: string | Uint8Array | AsyncIterable<Uint8Array>,
  { mode, draft = createDraftPath(file), sync = true }: ReplaceFileOptions,
): Promise<void> {
  try {
    // An old draft would keep its own mode and owner.
    await rm(draft, { force: true });
    {
      await using handle = await open(draft, 'wx', mode);
      await writeFile(handle, content);
      if (sync) await handle.sync();
    }
    await rename(draft, file);
  } catch (error) {
    await rm(draft, { force: true }).catch(() => {});
    throw error;
  }
  if (sync) await syncFolder(path.dirname(file));
}

/**
 * A synchronous `replaceFile` for commands that can't await. Services must not use it, because it blocks on the disk.
 */
export function replaceFileSync(
  file: string,
  content: string | Uint8Array,
  { mode, draft = createDraftPath(file), sync = true }: ReplaceFileOptions,
): void {
  try {
    rmSync(draft, { force: true });
    writeFileSync(draft, content, { mode, flag: 'wx', flush: sync });
    renameSync(draft, file);
  } finally {
    rmSync(draft, { force: true });
  }
  if (!sync) return;
  let folderFd: number | undefined;
  try {
    folderFd = openSync(path.dirname(file), FOLDER_OPEN_FLAGS);
    fsyncSync(folderFd);
  } catch (error) {
    ignoreUnsupported(error);
  } finally {
    if (folderFd !== undefined) closeSync(folderFd);
  }
}

/** Flushes a folder's entries to disk so that they survive a power failure. */
export async function syncFolder(dir: string): Promise<void> {
  try {
    await using handle = await open(dir, FOLDER_OPEN_FLAGS);
    await handle.sync();
  } catch (error) {
    ignoreUnsupported(error);
  }
}

function createDraftPath(file: string): string {
  return `${file}.${randomBytes(4).toString('hex')}.new`;
}

/** A folder can't be synced if it is unreadable, or on some file systems, such as a virtual machine's shared folders. */
function ignoreUnsupported(error: unknown): void {
  const { code } = error as NodeJS.ErrnoException;
  if (code !== 'EINVAL' && code !== 'EACCES') throw error;
}
