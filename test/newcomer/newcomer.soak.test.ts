import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { describe, it } from 'node:test';
import { promisify } from 'node:util';
import { tempDir } from '@colonnade/test-support/temp';
import { copyCheckout } from './copy-checkout.ts';

/** Returns PATH without this test run's Node.js, which has no npm. */
function buildNewcomerPath(): string {
  const testNodeDir = path.dirname(process.execPath);
  const dirs = (process.env.PATH ?? '').split(path.delimiter);
  return dirs.filter((dir) => dir !== testNodeDir || existsSync(path.join(dir, 'npm'))).join(path.delimiter);
}

/**
 * Returns Go's cache locations, if Go is installed. Without them, both first starts would spend minutes compiling
 * nats-server.
 */
async function readGoCacheEnv(): Promise<NodeJS.ProcessEnv> {
  const goEnv = promisify(execFile)('go', ['env', '-json', 'GOCACHE', 'GOMODCACHE']);
  return await goEnv.then(({ stdout }) => JSON.parse(stdout)).catch(() => ({}));
}

type ProcessResult = { code: number | null; stdout: string; stderr: string };

async function npmStart(cwd: string, env: NodeJS.ProcessEnv): Promise<ProcessResult> {
  const child = spawn('npm', ['start', '--', '--once'], { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] });
  // The runner kills a test file that stays silent for minutes.
  using _progress = setInterval(() => console.error('npm start is still running'), 60_000);
  const [stdout, stderr, code] = await Promise.all([
    child.stdout.setEncoding('utf8').toArray(),
    child.stderr.setEncoding('utf8').toArray(),
    new Promise<number | null>((resolve) => child.on('close', resolve)),
  ]);
  return { code, stdout: stdout.join(''), stderr: stderr.join('') };
}

describe("the newcomer's path", { timeout: 1_200_000 }, () => {
  it('leads from nothing to a merged pillar, including twice at once and again offline', async () => {
    await using dir = await tempDir('newcomer');
    const resolvePath = (name: string) => path.join(dir.path, name);
    await copyCheckout(resolvePath('checkout'));
    await mkdir(resolvePath('home'));
    // Drop the variables set by this run, by the user and by a parent npm.
    const inheritedEnv = Object.entries(process.env).filter(([name]) =>
      /^(LANG|LC_|TZ|TMPDIR|.*PROXY|.*proxy|PIP_|SSL_|NODE_EXTRA_CA)/.test(name),
    );
    const env = {
      ...Object.fromEntries(inheritedEnv),
      ...(await readGoCacheEnv()),
      PATH: buildNewcomerPath(),
      HOME: resolvePath('home'),
    };

    const first = await Promise.all([
      npmStart(resolvePath('checkout'), env),
      npmStart(resolvePath('checkout'), env),
    ]);
    for (const { code, stdout, stderr } of first) {
      assert.equal(code, 0, stderr);
      assert.match(stdout, /overrode/);
      assert.match(stdout, /won {2,}base$/mu);
    }
    assert.match(first.map(({ stderr }) => stderr).join(''), /installing the workspace packages: done in/);

    const unreachableUrl = 'http://127.0.0.1:9';
    const offline = {
      ...env,
      npm_config_registry: unreachableUrl,
      PIP_INDEX_URL: unreachableUrl,
      HTTPS_PROXY: unreachableUrl,
      HTTP_PROXY: unreachableUrl,
    };
    const second = await npmStart(resolvePath('checkout'), offline);
    assert.equal(second.code, 0, second.stderr);
    assert.doesNotMatch(second.stderr, /installing the workspace packages/);

    const { stdout } = await promisify(execFile)('find', [
      resolvePath('home'),
      resolvePath('checkout'),
      '-name',
      '*.partial',
    ]);
    assert.equal(stdout, '', 'half an install was left');
    assert.ok(existsSync(path.join(resolvePath('home'), '.cache', 'colonnade')));
  });
});
