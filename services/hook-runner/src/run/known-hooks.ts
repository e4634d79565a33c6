// A hook without `#!` looks like a data file once it loses its execute bit, so the state folder remembers its name.
import { existsSync } from 'node:fs';
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';

/** Holds an empty file for each such node-ready hook. */
const KNOWN_HOOKS_DIR = 'node-ready-hooks';

export const isKnownHook = (stateDir: string, name: string): boolean =>
  existsSync(path.join(stateDir, KNOWN_HOOKS_DIR, name));

/** Remembers these names, and forgets all others. */
export async function recordKnownHooks(stateDir: string, names: readonly string[]): Promise<void> {
  const folder = path.join(stateDir, KNOWN_HOOKS_DIR);
  const known = await readdir(folder).catch((): string[] => []);
  for (const name of names.filter((name) => !known.includes(name))) {
    await mkdir(folder, { recursive: true });
    await writeFile(path.join(folder, name), '');
  }
  for (const name of known.filter((name) => !names.includes(name)))
    await rm(path.join(folder, name), { force: true });
}
