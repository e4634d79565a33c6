import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { copyFile, mkdir, readdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, it } from 'node:test';
import { soakTest } from '@colonnade/test-support/soak-test';
import { tempDir } from '@colonnade/test-support/temp';
import { listTrackedFiles } from '../../scripts/checks/tracked-files.ts';

const checkout = path.join(import.meta.dirname, '..', '..');

/** Nothing listens at this address, so anything that still works needs no network. */
const unreachableUrl = 'http://127.0.0.1:9';
const offlineEnv = {
  npm_config_registry: unreachableUrl,
  npm_config_fetch_retries: '0',
  PIP_INDEX_URL: unreachableUrl,
};

/** Copies the tracked files of this checkout in their current state, without any installed packages. */
async function copyCheckout(to: string): Promise<void> {
  for (const file of await listTrackedFiles(checkout)) {
    await mkdir(path.dirname(path.join(to, file)), { recursive: true });
    await copyFile(path.join(checkout, file), path.join(to, file));
  }
}

/** Drops the variables set by this run and by npm, and removes our own Node.js from PATH because it has no npm. */
function buildCleanEnv(): NodeJS.ProcessEnv {
  const keptVariables = /^(LANG|TZ|TMPDIR|PIP_|SSL_|NODE_EXTRA_CA|https?_proxy$|no_proxy$)/i;
  const nodeDir = path.dirname(process.execPath);
  const dirs = (process.env.PATH ?? '').split(path.delimiter);
  return {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => keptVariables.test(name))),
    PATH: dirs.filter((dir) => dir !== nodeDir || existsSync(path.join(dir, 'npm'))).join(path.delimiter),
  };
}

type RunResult = { code: number | null; stdout: string; stderr: string };

async function run(
  command: string,
  args: readonly string[],
  cwd: string,
  env: NodeJS.ProcessEnv,
): Promise<RunResult> {
  const child = spawn(command, args, { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] });
  const [stdout, stderr, code] = await Promise.all([
    child.stdout.setEncoding('utf8').toArray(),
    child.stderr.setEncoding('utf8').toArray(),
    new Promise<number | null>((resolve) => child.on('close', resolve)),
  ]);
  return { code, stdout: stdout.join(''), stderr: stderr.join('') };
}

describe('the bootstrap', () => {
  soakTest(
    'keeps everything in the checkout when the home directory is not writable, and restarts offline',
    async () => {
      await using dir = await tempDir('bootstrap');
      await copyCheckout(dir.path);
      // Not even root can create a directory inside a file.
      const env = { ...buildCleanEnv(), HOME: path.join(dir.path, 'package.json', 'home') };
      const start = (extraEnv: NodeJS.ProcessEnv) =>
        run('npm', ['start', '--', '--help'], dir.path, { ...env, ...extraEnv });

      const first = await start({});
      assert.equal(first.code, 0, first.stderr);
      assert.match(first.stdout, /--once/);
      assert.match(first.stderr, /installing the workspace packages: done in [\d.]+ s/);
      const cache = await readdir(path.join(dir.path, '.colonnade', 'cache'));
      assert.ok(cache.some((name) => name.startsWith('pnpm-')));
      assert.deepEqual(
        cache.filter((name) => /partial|lock/.test(name)),
        [],
      );

      const second = await start(offlineEnv);
      assert.equal(second.code, 0, second.stderr);
      assert.equal(second.stderr, '', 'a second start has nothing to prepare');
    },
  );

  it('reports what failed, where, and what to do, and counts a test run that could not start as a failure', async () => {
    await using dir = await tempDir('bootstrap');
    await copyCheckout(dir.path);
    const env = {
      ...buildCleanEnv(),
      ...offlineEnv,
      HOME: dir.path,
      COLONNADE_CACHE: path.join(dir.path, 'cache'),
    };
    const { code, stdout, stderr } = await run('npm', ['test', '--silent'], dir.path, env);
    assert.equal(code, 1);
    assert.match(stderr, /colonnade: ".*install .*" exited with code \d+\n {2}where: .*cache.*\n {2}\| /);
    assert.match(stderr, /ECONNREFUSED/);
    assert.match(stderr, / {2}to do: .*network/);
    assert.equal(stdout, '0 passed, 1 failed\n');
  });

  it('rejects an unknown command and an unwritable cache', async () => {
    await using dir = await tempDir('bootstrap');
    await writeFile(path.join(dir.path, 'file'), '');
    const script = path.join(checkout, 'scripts', 'run.mjs');
    const unknown = await run(process.execPath, [script, 'begin'], dir.path, process.env);
    assert.equal(unknown.code, 1);
    assert.match(unknown.stderr, /no command "begin"\n {2}to do: Use one of: test, verify/);
    const env = { ...process.env, COLONNADE_CACHE: path.join(dir.path, 'file', 'cache') };
    const unwritable = await run(process.execPath, [script, 'verify'], dir.path, env);
    assert.equal(unwritable.code, 1);
    assert.match(unwritable.stderr, /cache is not writable\n {2}where: .*file/);
  });
});
