import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { getCliPath } from '@colonnade/test-support/bundles';
import { tempDir } from '@colonnade/test-support/temp';

const REFUSAL = /^(?!warning).*COMPATIBILITY is gone.*"Remove COMPATIBILITY"/mu;
const WARNING = /warning: COMPATIBILITY is gone/u;

/** Runs a command in a new folder. Without "secrets" or a kubectl, none of them gets as far as a server. */
async function run(line: string, settings: string, env = {}) {
  await using dir = await tempDir('removed-setting');
  const config = `kubernetes: colonnade\nimage: colonnade\nurl: https://localhost\nsettings: ${settings}\n`;
  await writeFile(path.join(dir.path, 'colonnade.yaml'), config);
  const { status, stderr } = spawnSync(process.execPath, [getCliPath(), ...line.split(' ')], {
    cwd: dir.path,
    env: { HOME: dir.path, PATH: dir.path, ...env },
    encoding: 'utf8',
  });
  return { status, stderr, files: await readdir(dir.path) };
}

function assertRefused({ status, stderr, files }: Awaited<ReturnType<typeof run>>): void {
  assert.match(stderr, REFUSAL);
  assert.notEqual(status, 0);
  assert.deepEqual(files, ['colonnade.yaml']);
}

test('deploy refuses COMPATIBILITY before it writes anything', async () => {
  for (const command of ['apply', 'files out', 'recover', 'uninstall', 'master east', 'provision', 'login'])
    assertRefused(await run(`deploy ${command}`, '{all: {COMPATIBILITY: 0.4}}'));
  assertRefused(await run('deploy files out', '{hook-runner: {COMPATIBILITY: "0.5, 0.4"}}'));
});

test('start refuses COMPATIBILITY before it creates its data folder', async () => {
  assertRefused(await run('start --once --data data', '{}', { COMPATIBILITY: '0.5' }));
});

test("another program's COMPATIBILITY is left alone", async () => {
  const settings = '{hook-runner: {COMPATIBILITY: strict}}';
  const { status, stderr } = await run('deploy files out', settings, { PATH: process.env.PATH });
  assert.equal(status, 0, stderr);
  assert.doesNotMatch(stderr, /COMPATIBILITY/u);
});

test('a backup and the provisioning pod only warn', async () => {
  const settings = '{all: {COMPATIBILITY: 0.4}}';
  for (const { stderr } of [
    await run('backup create out', settings),
    await run('deploy provision', settings, { KUBERNETES_SERVICE_HOST: '127.0.0.1' }),
  ]) {
    assert.match(stderr, WARNING);
    assert.doesNotMatch(stderr, REFUSAL);
  }
});
