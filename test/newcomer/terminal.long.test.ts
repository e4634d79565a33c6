import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { VERSION } from '../../packages/service-kit/src/version.ts';
import { tempDir } from '../support/temp.ts';
import { waitFor } from '../support/wait-for.ts';

const checkout = path.join(import.meta.dirname, '..', '..');

/**
 * Returns the README's commands rewritten to use this checkout's programs, because `npx .` and `npm start` look in the
 * working directory.
 */
async function linesOfReadme(): Promise<string> {
  const readme = await readFile(path.join(checkout, 'README.md'), 'utf8');
  const [, block] = /^## From a terminal\n[^#]*?^```sh\n([\s\S]*?)^```$/mu.exec(readme) ?? [];
  assert.ok(block !== undefined, 'the README has such a block');
  const command = `'${process.execPath}' '${path.join(checkout, 'scripts', 'colonnade.mjs')}'`;
  assert.ok(block.includes('npx . '));
  return block.replaceAll('npx . ', `${command} `);
}

test('the plan in the README is the one that the tutorial runs', async () => {
  const read = (file: string) => readFile(path.join(checkout, file), 'utf8');
  const [, plan] = /^```console\n(.+?)^```$/msu.exec(await read('README.md')) ?? [];
  assert.ok(plan !== undefined, 'the README shows a plan');
  assert.ok((await read('docs/start/tutorial.md')).includes(plan), 'copy the plan from the tutorial');
});

test("the README's terminal commands run as written alongside npm start", {
  timeout: 300_000,
}, async () => {
  await using dir = await tempDir('terminal');
  const main = path.join(checkout, 'scripts', 'colonnade.mjs');
  const started = spawn(process.execPath, [main, 'start'], {
    cwd: dir.path,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const ended = new Promise((resolve) => started.once('close', resolve));
  let told = '';
  for (const stream of [started.stdout, started.stderr])
    stream.setEncoding('utf8').on('data', (text) => {
      told += text;
    });
  try {
    await waitFor(
      'npm start to be ready',
      () => {
        assert.equal(started.exitCode, null, told);
        return told.includes('Ctrl-C stops everything');
      },
      { limitMs: 120_000 },
    );
    assert.ok(told.includes('. .colonnade/data/cli.env; npx . status'), told);
    assert.match(told, / {2}exchange +nats:\/\/127\.0\.0\.1:\d+/u);
    const [, page, code] = / {2}console .* (http\S+)#\S+code=(\w+)\n/u.exec(told) ?? [];
    const signedIn = await fetch(`${page}sign-in`, {
      method: 'POST',
      headers: { authorization: `Bearer ${code}` },
    });
    assert.equal(signedIn.status, 200, 'the link to the console works');
    const env = { ...process.env, HOME: dir.path, XDG_CONFIG_HOME: dir.path };
    const script = await linesOfReadme();
    const { stdout } = await promisify(execFile)('sh', ['-e', '-c', script], { cwd: dir.path, env });
    assert.match(stdout, /name +greeting[\s\S]*good morning/u);
    assert.match(stdout, new RegExp(`pillar-api +${VERSION}`, 'u'));
  } finally {
    started.kill('SIGTERM');
    await ended;
  }
  const log = await readFile(path.join(dir.path, '.colonnade/data/nats/nats.log'), 'utf8');
  assert.doesNotMatch(log, /Trapped/u, 'nats-server was killed: a graceful stop can lose a record');
});
