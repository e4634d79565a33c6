import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipWithoutSalt } from '@colonnade/test-support/python';
import { RELEASES } from '@colonnade/test-support/releases';
import { skipWithout } from '@colonnade/test-support/servers';
import { startInstallation } from '../compatibility/installation.ts';
import { addSaltMaster, buildCompileCommand } from '../compatibility/salt-master.ts';
import { openShell, runOrFail, THIS_VERSION } from '../compatibility/shell.ts';

const skip = (await skipWithoutSalt()) || (await skipWithout('nats', 'redis'));

test('after a rollback to 0.6, a lookup fails with advice, and no merge has its secret', {
  skip,
}, async () => {
  await using resources = new AsyncDisposableStack();
  const installation = await startInstallation(await openShell(RELEASES['0.6'], {}, resources), resources);
  const run = (lines: string) => runOrFail(installation, lines);
  const compile = async () =>
    JSON.parse(await run(`exec 2>salt.log; ${buildCompileCommand('web-1')}`)).pillar;
  await installation.selectVersion(THIS_VERSION);
  await installation.restart();
  await addSaltMaster(installation);
  await run(`printf hunter2 | colonnade pillar create colonnade_secret/db --minion web-1 --secret --hidden
echo "db: {{ salt['colonnade.secret']('db') | yaml_encode }}" > pillars/tuning.sls
echo 'ext_pillar: [colonnade: {}]' >> salt-root/master`);
  assert.deepEqual(await compile(), { db: 'hunter2' });

  await installation.selectVersion(RELEASES['0.6']);
  await installation.restart();
  assert.match(String((await compile())._errors), /Rendering SLS 'tuning' failed.*COLONNADE_BAD_REQUEST/u);
  assert.match(await run('cat salt.log'), /cannot look secrets up\. Upgrade all services/u);
  await run("echo 'db: reverted' > pillars/tuning.sls");
  // That release takes the same write, so today's must not refuse it during an upgrade.
  await run(
    'printf hunter3 | colonnade pillar create colonnade_secret/mail --minion web-1 --secret --hidden',
  );
  assert.deepEqual(await compile(), { db: 'reverted' });
});
