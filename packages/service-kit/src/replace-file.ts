import { randomBytes } from 'node:crypto';
import { closeSync, constants, fsyncSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { open, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';

export type ReplaceOptions = {
  /** The rights of the new file, less the umask. The draft has them from its first byte on. */
  mode: number;
  /**
   * The file that is written first, in the same folder: `FILE.RANDOM.new` unless set. A killed process leaves its draft
   * behind. The next writer overwrites a draft with a fixed name.
   */
  draft?: string;
  /** False: nothing is synced, and a power cut may lose the file. */
  sync?: boolean;
};

const FOLDER = constants.O_RDONLY | constants.O_DIRECTORY;

/**
 * Creates or replaces a file. A reader sees the old content or the new, never a part, also after a power cut.
 * @throws what the file system or the content throws; the draft is removed then
 */
export async function replaceFile(
  file: string,
  content: string | Uint8Array | AsyncIterable<Uint8Array>,
  { mode, draft = draftOf(file), sync = true }: ReplaceOptions,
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
  } catch (thrown) {
    await rm(draft, { force: true }).catch(() => {});
    throw thrown;
  }
  if (sync) await syncFolder(path.dirname(file));
}

/** `replaceFile` for a command that cannot await. A service must not block on the disk. */
export function replaceFileSync(
  file: string,
  content: string | Uint8Array,
  { mode, draft = draftOf(file), sync = true }: ReplaceOptions,
): void {
  try {
    rmSync(draft, { force: true });
    writeFileSync(draft, content, { mode, flag: 'wx', flush: sync });
    renameSync(draft, file);
  } finally {
    rmSync(draft, { force: true });
  }
  if (!sync) return;
  const folder = openSync(path.dirname(file), FOLDER);
  try {
    fsyncSync(folder);
  } catch (thrown) {
    ignoreUnsupported(thrown);
  } finally {
    closeSync(folder);
  }
}

/** Makes the names in a folder survive a power cut. */
export async function syncFolder(dir: string): Promise<void> {
  await using handle = await open(dir, FOLDER);
  await handle.sync().catch(ignoreUnsupported);
}

function draftOf(file: string): string {
  return `${file}.${randomBytes(4).toString('hex')}.new`;
}

/** Some file systems, such as the shared folders of virtual machines, cannot sync a folder. */
function ignoreUnsupported(thrown: unknown): void {
  if ((thrown as NodeJS.ErrnoException).code !== 'EINVAL') throw thrown;
}
