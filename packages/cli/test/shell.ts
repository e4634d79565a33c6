import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { runInPipe } from '../../../test/support/terminal.ts';
import type { Cli } from './support.ts';

/** Runs a script in the command's home, expects an exit code (default: 0), and returns both output streams. */
export type Shell = (script: string, code?: number) => Promise<string>;

/** Puts `colonnade` on the command's PATH, and gives git an author. */
export async function openShell({ dir, env }: Cli): Promise<Shell> {
  const starter = `#!/bin/sh\nexec '${process.execPath}' '${path.join(dir, 'colonnade.cjs')}' "$@"\n`;
  await writeFile(path.join(dir, 'colonnade'), starter, { mode: 0o755 });
  await writeFile(path.join(dir, '.gitconfig'), '[user]\nname = test\nemail = test@example.invalid\n');
  env.PATH = `${dir}:${env.PATH}`;
  return async (script, code = 0) => {
    const ended = await runInPipe(['bash', '--norc', '-euo', 'pipefail', '-c', script], { env, cwd: dir });
    assert.equal(ended.code, code, ended.stdout + ended.stderr);
    return ended.stdout + ended.stderr;
  };
}

/** The words of a line that has no shell syntax other than quotes around whole words. */
export function splitWords(line: string): string[] {
  return [...line.matchAll(/'([^']*)'|"([^"]*)"|(\S+)/gu)].map(([, a, b, c]) => a ?? b ?? c ?? '');
}
