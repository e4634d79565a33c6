import assert from 'node:assert/strict';
import { globSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { HOST_CLI_SETTINGS_FILE, HOST_FOLDER } from '@colonnade/contracts/host-folder';
import { tempDir } from '@colonnade/test-support/temp';
import { openInstallation, writeDeploymentFiles } from '../src/index.ts';

test('every host gets the repair job, with what root needs to examine it and no credential that can write', async (t) => {
  await using dir = await tempDir('repair-job');
  const file = path.join(dir.path, 'colonnade.yaml');
  const out = path.join(dir.path, 'out');
  writeFileSync(file, 'hosts: [a, b, c]\nexchange: true');
  writeDeploymentFiles(
    openInstallation(file, { version: '1', signal: t.signal, print() {}, createSecrets: true }),
    out,
  );
  assert.equal(globSync('**/colonnade-repair.timer', { cwd: out }).length, 3);
  const job = path.join(out, 'b', HOST_FOLDER);
  assert.deepEqual(readdirSync(path.join(job, 'secrets')).sort(), [
    'ca.crt',
    'health-token',
    'operator.nk',
    'proxy-b.crt',
    'proxy-b.key',
  ]);
  assert.equal(
    JSON.parse(readFileSync(path.join(job, HOST_CLI_SETTINGS_FILE), 'utf8')).COLONNADE_URL,
    'https://b:8443',
  );
});
