import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { globSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { parseUserNkey } from '@colonnade/bus';
import { EVENTS_DEAD_STREAM, mergerExplain } from '@colonnade/contracts';
import { HOST_CLI_SETTINGS_FILE, HOST_FOLDER } from '@colonnade/contracts/host-folder';
import { tempDir } from '@colonnade/test-support/temp';
import { SALT_FILE } from '../src/history/revisions.ts';
import { openInstallation, writeDeploymentFiles } from '../src/index.ts';
import { EXIT_IF_LOCKED_SCRIPT, TAKE_LOCK_SCRIPT } from '../src/jobs/lock.ts';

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
  const read = (...names: string[]) => readFileSync(path.join(...names), 'utf8').trim();
  const seed = read(job, 'secrets/operator.nk');
  assert.notEqual(seed, read(dir.path, 'secrets', SALT_FILE));
  const [, permissions = ''] = read(out, 'a/etc/colonnade/nats/nats.conf').split(
    parseUserNkey(seed).publicKey,
  );
  const [subjects = ''] = permissions.split('subscribe');
  assert.deepEqual(
    ['$SRV.>', mergerExplain.subject, `GET.${EVENTS_DEAD_STREAM}`].map((subject) =>
      subjects.includes(subject),
    ),
    [true, false, false],
  );
});

test('NATS and the exchange can be restarted at the same moment, but not during maintenance', async () => {
  await using dir = await tempDir('repair-lock');
  const localize = (script: string) => script.replace('/run/', `${dir.path}/`);
  const restartDuring = (script: string) =>
    execFileSync(
      'sh',
      ['-ec', `${localize(script)}\nsh -ec "$0"`, `${localize(EXIT_IF_LOCKED_SCRIPT)}; printf killed`],
      {
        encoding: 'utf8',
      },
    );
  assert.deepEqual([restartDuring(EXIT_IF_LOCKED_SCRIPT), restartDuring(TAKE_LOCK_SCRIPT)], ['killed', '']);
});
