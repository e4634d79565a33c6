import path from 'node:path';
import { type IgnoredFile, isBrokenLink, isPossiblyProgram } from './list-hooks.ts';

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
