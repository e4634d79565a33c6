import assert from 'node:assert/strict';
import { rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { getCliPath } from '@colonnade/test-support/bundles';
import { tempDir } from '@colonnade/test-support/temp';
import { runInPipe } from '@colonnade/test-support/terminal';

test('colonnade start warns about a lost keyring or store', async () => {
  await using dir = await tempDir('lost-start');
  const command = [process.execPath, getCliPath(), 'start', '--once', '--empty', '--data', dir.path] as const;
  const start = async () => {
    const env = process.env as Record<string, string>;
    const { code, stderr } = await runInPipe(command, { env, cwd: dir.path, timeoutMs: 300_000 });
    assert.equal(code, 0, stderr);
    return stderr;
  };
  assert.doesNotMatch(await start(), /Warning/u);

  const keyring = path.join(dir.path, 'kms');
  await rename(keyring, `${keyring}.real`);
  assert.match(await start(), /Warning: The keyring is lost/u);
  await rm(keyring, { recursive: true });
  await rename(`${keyring}.real`, keyring);
  assert.doesNotMatch(await start(), /Warning/u);

  await rm(path.join(dir.path, 'estate'), { recursive: true });
  assert.match(await start(), /Warning: The store is empty.*START_OVER=/u);
});
