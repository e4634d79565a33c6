import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { runInPipe } from '../terminal.ts';
import type { TestCli } from './harness.ts';

/** Runs a script in the CLI's home directory, checks its exit code (default: 0), and returns both output streams. */
export type Shell = (script: string, code?: number) => Promise<string>;

/** Puts `colonnade` on the PATH and configures a git author. */
export async function openShell({ dir, env }: TestCli): Promise<Shell> {
  const launcher = `#!/bin/sh\nexec '${process.execPath}' '${path.join(dir, 'colonnade.cjs')}' "$@"\n`;
  await writeFile(path.join(dir, 'colonnade'), launcher, { mode: 0o755 });
  await writeFile(path.join(dir, '.gitconfig'), '[user]\nname = test\nemail = test@example.invalid\n');
  env.PATH = `${dir}:${env.PATH}`;
  return async (script, code = 0) => {
    const result = await runInPipe(['bash', '--norc', '-euo', 'pipefail', '-c', script], { env, cwd: dir });
    assert.equal(result.code, code, result.stdout + result.stderr);
    return result.stdout + result.stderr;
  };
}

/** Splits a line into words. The only shell syntax it supports is quotes around whole words. */
export function splitWords(line: string): string[] {
  return [...line.matchAll(/'([^']*)'|"([^"]*)"|(\S+)/gu)].map(
    ([, singleQuoted, doubleQuoted, bare]) => singleQuoted ?? doubleQuoted ?? bare ?? '',
  );
}
