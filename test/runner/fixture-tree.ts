import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { tempDir } from '@colonnade/test-support/temp';

/** Without these, a runner behaves the same whichever run the test itself is part of. */
const {
  NODE_TEST_CONTEXT,
  COLONNADE_REQUIRE_ALL,
  COLONNADE_TEST_SOAK,
  COLONNADE_TEST_SEED,
  FUZZ_SEED,
  ...env
} = process.env;

/** Returns the source of a test file with one test. */
export const buildTestSource = (body = '', options = '{}') =>
  `import { test } from 'node:test';\ntest('one', ${options}, async () => { ${body} });\n`;

/** Creates a small git checkout at version 1.0.0, with these files committed. */
export async function createFixtureTree(files: Record<string, string>) {
  const dir = await tempDir('tree');
  const root = dir.path;
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.com', '-c', 'commit.gpgSign=false'];
  const git = (...args: string[]) =>
    execFileSync('git', [...author, ...args], { cwd: root, encoding: 'utf8' }).trim();
  const write = async (changes: Record<string, string>) => {
    for (const [file, content] of Object.entries(changes)) {
      await mkdir(path.join(root, path.dirname(file)), { recursive: true });
      await writeFile(path.join(root, file), content);
    }
  };
  const commit = async (changes: Record<string, string> = {}) => {
    await write(changes);
    git('add', '--all');
    git('commit', '--quiet', '--no-verify', '--message', 'Change');
    return git('rev-parse', '--short=12', 'HEAD');
  };
  const start = (args: readonly string[], extraEnv: NodeJS.ProcessEnv = {}) => {
    const runner = path.join(import.meta.dirname, 'fixtures', 'run-tree.ts');
    const child = spawn(process.execPath, [runner, ...args], { cwd: root, env: { ...env, ...extraEnv } });
    const result = Promise.all([once(child, 'close'), text(child.stdout), text(child.stderr)]).then(
      ([[status], stdout, stderr]) => {
        const ran = Array.from(stdout.matchAll(/^(?:ok {2}|FAIL) \[\S+\] (\S+)/gmu), ([, file]) => file);
        return { status, stdout, stderr, ran: ran.sort() };
      },
    );
    return { child, result };
  };
  const run = (...args: string[]) => start(args).result;
  git('init', '--quiet');
  const firstCommit = await commit({ 'package.json': '{"type":"module","version":"1.0.0"}', ...files });
  return { root, firstCommit, write, commit, start, run, [Symbol.asyncDispose]: dir[Symbol.asyncDispose] };
}
