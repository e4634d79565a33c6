import assert from 'node:assert/strict';
import path from 'node:path';
import { readSaltLoader } from '../../scripts/salt-pillar.ts';
import { CREATE_WEB_SECRET, GENEROUS_BUDGET } from '../salt/installer/estate.ts';
import { createMasterRoot } from '../salt/installer/master-root.ts';
import { startAsUser } from './start-as-user.ts';

const USE_SINGLE_FILES = `mkdir -p extmods/pillar extmods/modules
cp "$1/pillar/colonnade.py" extmods/pillar; cp "$1/modules/colonnade_secret.py" extmods/modules
cp -r opt/colonnade_salt/vendor/* venv/lib/python*/site-packages; rm -r opt/colonnade_salt; chmod -R a+rX extmods`;

/** Joins a real master with the installer of a packed CLI, and then replaces its module with single files. */
export async function checkPackedSaltModule(cli: string, dir: string): Promise<void> {
  await using colonnade = await startAsUser(cli, dir, ['--empty']);
  await using master = await createMasterRoot();
  await colonnade.shell(`${CREATE_WEB_SECRET}
printf s3cret | colonnade pillar create colonnade_secret/mail --root --secret --hidden
colonnade master create north --installer join-north
colonnade master module module`);
  await master.write('etc/salt/master.d/budget.conf', GENEROUS_BUDGET);
  await master.install(path.join(dir, 'join-north'));
  assert.equal(await master.read('opt/colonnade_salt/pillar/colonnade.py'), readSaltLoader());
  assert.match(await master.install(path.join(dir, 'module/join')), /Already up to date/u);

  await master.shell(USE_SINGLE_FILES, path.join(dir, 'module'));
  await master.write('etc/salt/master.d/files.conf', 'extension_modules: ROOT/extmods\n');
  await master.write('srv/pillar/top.sls', "base: {'*': [mail]}");
  await master.write('srv/pillar/mail.sls', "mail: {{ salt['colonnade.secret']('mail') | yaml_encode }}");
  assert.partialDeepStrictEqual(await master.compilePillar('web-1', { roles: ['web'] }), {
    db_password: 'hunter2',
    mail: 's3cret',
  });
}
