// Operators' folders with `backup`, for tests that run the CLI without hosts.
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { TestContext } from 'node:test';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import { createRecoveryKey, runShellIn } from '@colonnade/test-support/protectors';
import { tempDir } from '@colonnade/test-support/temp';
import { stringify } from 'yaml';

/** Creates the keys `key` and `other`. Each folder is next to them, so it finds them as `../key` and `../other`. */
export async function prepareFolders(t: TestContext, extraEnv: Record<string, string> = {}) {
  const temp = await tempDir('folders');
  t.after(() => temp[Symbol.asyncDispose]());
  const root = temp.path;
  mkdirSync(path.join(root, 'tmp'));
  const env = { PATH: process.env.PATH ?? '', HOME: root, TMPDIR: path.join(root, 'tmp'), ...extraEnv };
  const openFolder = (name: string) => {
    const dir = path.join(root, name);
    mkdirSync(dir, { recursive: true });
    const attempt = (line: string) => runInProcess(line.split(' '), { env, cwd: dir });
    return {
      dir,
      attempt,
      writeConfig: (config: object) => writeFileSync(path.join(dir, 'colonnade.yaml'), stringify(config)),
      sh: (script: string) => runShellIn(dir, script),
      /** Runs a command that must succeed, and returns its notes. */
      async run(line: string): Promise<string> {
        const { code, stderr } = await attempt(line);
        assert.equal(code, 0, stderr);
        return stderr;
      },
      async assertRefused(line: string, message: RegExp, expectedCode = 2): Promise<void> {
        const { code, stderr } = await attempt(line);
        assert.match(stderr, message);
        assert.equal(code, expectedCode, stderr);
      },
    };
  };
  return {
    env,
    openFolder,
    key: await createRecoveryKey(path.join(root, 'key')),
    other: await createRecoveryKey(path.join(root, 'other')),
  };
}
