import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { getCliPath } from '@colonnade/test-support/bundles';
import { tempDir } from '@colonnade/test-support/temp';
import { startAsUser } from './start-as-user.ts';

test('an exchange that cannot start fails only a start that asked for it', async () => {
  await using dir = await tempDir('start-exchange');
  const dataDir = path.join(dir.path, '.colonnade', 'data');
  await mkdir(dataDir, { recursive: true });
  await writeFile(path.join(dataDir, 'exchange'), 'not a folder');

  const result = spawnSync(process.execPath, [getCliPath(), 'start', '--empty', '--exchange', '0'], {
    cwd: dir.path,
    encoding: 'utf8',
    timeout: 120_000,
  });
  assert.ok(result.status !== 0 && result.error === undefined, result.stderr);

  await using installation = await startAsUser(getCliPath(), dir.path, ['--empty']);
  assert.match(installation.output, /^Warning: the exchange did not start.*exchange/mu);
  await installation.shell('colonnade master list');
});
