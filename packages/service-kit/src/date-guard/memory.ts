import { readFile } from 'node:fs/promises';
import { ignoreMissing } from '../ignore-missing.ts';
import { replaceFile } from '../replace-file.ts';

/** Keeps one short line across restarts. Several processes may share it. */
export type DateMemory = {
  read(): Promise<string | undefined>;
  write(line: string): Promise<void>;
};

/** Nothing is written until the service has created the file's folder. */
export function rememberInFile(file: string): DateMemory {
  return {
    read: () => readFile(file, 'utf8').catch(ignoreMissing),
    write: (line) => replaceFile(file, `${line}\n`, { mode: 0o600 }).catch(ignoreMissing),
  };
}
