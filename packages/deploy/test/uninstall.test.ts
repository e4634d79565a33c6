// Checks that an uninstall never deletes the only copy of something. test/deploy/uninstall.long.test.ts uses a host.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { runShellIn } from '@colonnade/test-support/protectors';
import { tempDir } from '@colonnade/test-support/temp';
import { STARTED_DIGESTS_DIR } from '../src/hosts/install.ts';
import { openInstallation } from '../src/installation.ts';
import { buildFindValuablesScript, buildUninstallScript, listUnsavedCredentials } from '../src/uninstall.ts';

test("an uninstall finds operators' folders and backups in what it would delete", async () => {
  await using temp = await tempDir('uninstall');
  const find = () =>
    runShellIn(
      temp.path,
      `${buildFindValuablesScript(['opt', 'etc', 'state', 'missing'], 'etc/jobs')} | sort`,
    );
  await runShellIn(
    temp.path,
    `mkdir -p opt/site/secrets etc/jobs/backup/secrets disk/monday; ln -s disk state
touch etc/jobs/backup/secrets/operator.nk etc/operator-folder.tar.age disk/estate.db`,
  );
  assert.equal(await find(), '');
  const valuables = ['opt/site/secrets/operator.nk', 'state/colonnade-1.tar.age', 'state/monday/backup.json'];
  await runShellIn(temp.path, `touch ${valuables.join(' ')}`);
  assert.equal(await find(), valuables.join('\n'));
});

test('an uninstall finds the credentials that only the hosts have', async (t) => {
  await using temp = await tempDir('uninstall');
  const file = path.join(temp.path, 'colonnade.yaml');
  writeFileSync(file, 'hosts: [a.example]');
  const site = openInstallation(file, { version: '0', signal: t.signal, print() {}, createSecrets: false });
  const names = [
    'exchange-key',
    'masters/east/users.acl',
    'old-root-key',
    'root-key.age',
    'root-key.wrapped',
  ];
  const credentials = names.map((name) => ({ name, text: 'new', matches: (text: string) => text === 'new' }));
  site.secrets.put('root-key.id', 'id');
  site.secrets.put('exchange-key', 'old');
  assert.deepEqual(listUnsavedCredentials(site, credentials), names.slice(0, -1));
  for (const name of ['exchange-key', 'masters/east/users.acl', 'old-root-key.age', 'root-key.age'])
    site.secrets.put(name, 'new');
  assert.deepEqual(listUnsavedCredentials(site, credentials), []);
});

test('an uninstall tolerates what an interrupted one removes, but not a unit that keeps running', async (t) => {
  await using temp = await tempDir('uninstall');
  const file = path.join(temp.path, 'colonnade.yaml');
  writeFileSync(file, 'hosts: [a.example]');
  const site = openInstallation(file, { version: '0', signal: t.signal, print() {}, createSecrets: false });
  const script = buildUninstallScript(site, 'a.example', true);
  const run = (unit: string, onStop: string) =>
    runShellIn(
      temp.path,
      `set -e
root=$PWD; rm -rf etc; mkdir -p etc/systemd/system .${STARTED_DIGESTS_DIR}
echo 'Description=Colonnade: test' >etc/systemd/system/colonnade-${unit}; touch .${STARTED_DIGESTS_DIR}/nats
systemctl() { case $1 in disable | stop) ${onStop}; return 5;; esac; }
${script.replaceAll(/(?<=[\s'"=])\/(?=[a-z])/gu, './')}
echo finished`,
    );
  for (const unit of ['nats.service', 'backup.timer', 'backup.service', 'leftover.service']) {
    assert.equal(await run(unit, 'rm -r "$root"/etc'), 'finished', unit);
    await assert.rejects(run(unit, 'true'));
  }
});
