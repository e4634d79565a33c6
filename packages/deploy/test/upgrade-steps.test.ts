import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import type { HostRecord } from '../src/history/host-records.ts';
import { openInstallation } from '../src/installation.ts';
import { writePrivateFile } from '../src/secrets.ts';
import { listUpgradeSteps } from '../src/upgrade-steps.ts';

/** A host as 0.6.0 left it. */
const HOST: HostRecord = {
  host: 'a.example',
  hasData: true,
  hasServices: true,
  versions: ['0.6.0'],
  revisions: [],
  restore: undefined,
};

const appliedBy = (version: string): Partial<HostRecord> => ({
  versions: [version],
  revisions: [{ id: 'a', serial: 1, version, applied_at: '', applied_from: '', inputs: {} }],
});

type Setup = { config?: object; host?: Partial<HostRecord>; files?: string[] };

async function listSteps({ config, host, files = [] }: Setup = {}): Promise<string[]> {
  await using dir = await tempDir('upgrade');
  const file = path.join(dir.path, 'colonnade.yaml');
  writePrivateFile(file, JSON.stringify({ hosts: [HOST.host], ...config }));
  for (const name of files) writePrivateFile(path.join(dir.path, name), '');
  const caller = { version: '0.7.0', signal: new AbortController().signal, print() {}, createSecrets: false };
  const steps = listUpgradeSteps(openInstallation(file, caller), { records: [{ ...HOST, ...host }] });
  return steps.map(({ when, text }) => `${when}: ${text}`);
}

test('a first installation, a second apply and a rollback have no upgrade steps', async () => {
  for (const config of [{}, { image: 'colonnade:mine' }])
    for (const host of [{ hasServices: false, versions: [] }, appliedBy('0.7.0'), appliedBy('0.8.0')])
      assert.deepEqual(await listSteps({ config, host }), [], JSON.stringify([config, host]));
});

test('a plain upgrade needs a backup and disk space, also after a rollback or an interruption', async () => {
  for (const host of [{}, { ...appliedBy('0.7.0'), versions: ['0.7.0', '0.6.0'] }]) {
    const steps = await listSteps({ host });
    assert.equal(steps.length, 2, steps.join('\n'));
    assert.match(String(steps[0]), /^Before: .*colonnade backup create/u);
    assert.match(String(steps[1]), /^Before: .*2 GiB .* a\.example/u);
  }
});

test('each other step appears only where it applies', async () => {
  const usual = await listSteps();
  const cases: [Setup, RegExp][] = [
    [
      { files: ['secrets/masters/east/users.acl'] },
      /^After: .*Salt module on east\. .*master module.*admin token/u,
    ],
    [{ host: { versions: ['0.5.0'] } }, /^Before: .*have 0\.5\.0.*CHANGELOG\.md/u],
    [{ files: ['backups/2026-01-04/backup.json'] }, /^After: Move backups\/2026-01-04 /u],
    [{ config: { notify: 'mail ops' } }, /^Before: 0\.6\.0 refuses "notify"/u],
  ];
  for (const [setup, pattern] of cases) {
    const added = (await listSteps(setup)).filter((step) => !usual.includes(step));
    assert.equal(added.length, 1, added.join('\n'));
    assert.match(String(added[0]), pattern);
  }
});

test('containers are told which default images they need, and that their release is unknown', async () => {
  const config = { image: 'colonnade:mine', images: { redis: 'mirror.example/redis:7.4' } };
  const steps = (await listSteps({ config, host: { versions: [] } })).join('\n');
  assert.match(steps, /^Before: If you mirror images.* haproxy:/mu);
  assert.doesNotMatch(steps, /redis|mongo/u);
  assert.match(steps, /^Before: If the hosts have a release before 0\.6\.0/mu);
});

test('an audit log whose size is already set needs no more space', async () => {
  for (const [settings, needsSpace] of [
    [{ all: { AUDIT_LOG_MAXBACKUP: 10 } }, false],
    [{ 'audit-sink': { AUDIT_LOG_KEPT_MAXSIZE: 0 } }, false],
    [{ 'audit-sink': { AUDIT_LOG_MAXAGE: 30 } }, true],
  ] as const)
    assert.equal((await listSteps({ config: { settings } })).join().includes('2 GiB'), needsSpace);
});
