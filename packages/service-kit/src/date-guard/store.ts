import { mkdir, readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { ignoreMissing } from '../ignore-missing.ts';
import { replaceFile } from '../replace-file.ts';

/** Keeps one short line across restarts. Several processes may share it. */
export type LastSeenDateStore = {
  read(): Promise<string | undefined>;
  write(line: string): Promise<void>;
};

/** @param fallbackFile a file whose last change dates a folder without a recorded date */
export function createFolderDateStore(dir: string, fallbackFile?: string): LastSeenDateStore {
  const file = path.join(dir, '.last-date');
  let isCreated = false;
  return {
    async read() {
      const line = await readFile(file, 'utf8').catch(ignoreMissing);
      if (line !== undefined || fallbackFile === undefined) return line;
      return (await stat(fallbackFile).catch(ignoreMissing))?.mtimeMs.toFixed();
    },
    async write(line) {
      // A folder that vanishes later must stay missing, or moving it back would put it inside the new one.
      if (!isCreated) await mkdir(dir, { recursive: true, mode: 0o700 });
      isCreated = true;
      await replaceFile(file, `${line}\n`, { mode: 0o600 });
    },
  };
}
