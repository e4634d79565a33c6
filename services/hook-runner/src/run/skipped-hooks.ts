import { open } from 'node:fs/promises';
import path from 'node:path';
import { type IgnoredFile, isBrokenLink } from './list-hooks.ts';

const PROGRAM_SIGNATURES = ['#!', '\x7fELF'];

/**
 * Picks the ignored entries that were probably meant to run: programs without their execute bit, and links to nothing.
 * Notes, data and the empty file that turns off a built-in hook are left out.
 */
export async function findAccidentallySkippedHooks(
  folder: string,
  ignored: readonly IgnoredFile[],
): Promise<string[]> {
  const skipped = await Promise.all(
    ignored.map(async ({ name, why }) => {
      if (why === 'suffix' || name.startsWith('.')) return [];
      const file = path.join(folder, name);
      const isSkipped = why === 'not executable' ? isPossiblyProgram(file) : isBrokenLink(file);
      return (await isSkipped) ? name : [];
    }),
  );
  return skipped.flat();
}

/** A file that the runner may not even read counts, because it may be another user's hook. */
async function isPossiblyProgram(file: string): Promise<boolean> {
  try {
    await using handle = await open(file, 'r');
    const start = (await handle.read(Buffer.alloc(4), 0, 4, 0)).buffer.toString('latin1');
    return PROGRAM_SIGNATURES.some((signature) => start.startsWith(signature));
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EACCES';
  }
}
