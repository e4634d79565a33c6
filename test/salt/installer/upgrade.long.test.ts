// The module is upgraded last, so the last release's must work with today's servers until then.
import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { getCliPath } from '@colonnade/test-support/bundles';
import { installRelease, LAST_RELEASE } from '@colonnade/test-support/releases';
import { tempDir } from '@colonnade/test-support/temp';
import { readSaltLoader } from '../../../scripts/salt-pillar.ts';
import { startAsUser } from '../../newcomer/start-as-user.ts';
import { findSaltSkipReason } from '../full-stack.ts';
import { CREATE_WEB_SECRET, GENEROUS_BUDGET, GUARD_ENTRY } from './estate.ts';
import { createMasterRoot } from './master-root.ts';

const LOADER = 'opt/colonnade_salt/pillar/colonnade.py';
const CONF = 'etc/salt/master.d/colonnade.conf';
const options = { skip: await findSaltSkipReason(), timeout: 900_000 };

test("a master that the last release's installer joined", options, async (t) => {
  const lastCli = path.join(await installRelease(LAST_RELEASE), 'scripts/colonnade.mjs');
  await using dir = await tempDir('admin');
  await using colonnade = await startAsUser(getCliPath(), dir.path, ['--empty']);
  await using master = await createMasterRoot();
  await colonnade.shell(`${CREATE_WEB_SECRET}
printf s3cret | colonnade pillar create colonnade_secret/mail --root --secret --hidden
'${process.execPath}' '${lastCli}' master create north --installer join-north`);
  await master.write('etc/salt/master.d/budget.conf', GENEROUS_BUDGET);
  await master.write('srv/pillar/top.sls', "base: {'*': [mail]}");
  await master.write('srv/pillar/mail.sls', "mail: {{ salt['colonnade.secret']('mail') | yaml_encode }}");
  await master.install(path.join(dir.path, 'join-north'));
  const assertServed = async (minion: string) =>
    assert.partialDeepStrictEqual(await master.compilePillar(minion, { roles: ['web'] }), {
      db_password: 'hunter2',
      mail: 's3cret',
    });

  await t.test("gets a pillar and a lookup from today's servers", async () => {
    assert.notEqual(await master.read(LOADER), readSaltLoader());
    await assertServed('web-1');
  });

  await t.test(
    'is upgraded by join, which keeps its settings and credentials, and adds the guard',
    async () => {
      const listSettings = async () => [
        ...(await master.snapshot()).filter(
          (line) => line.includes('etc/') && !/installed\.json|colonnade(?:\.conf$|-guard)/u.test(line),
        ),
        (await master.read(CONF)).replace(GUARD_ENTRY, ''),
      ];
      const settings = await listSettings();
      await colonnade.shell('colonnade master module module');
      const join = path.join(dir.path, 'module/join');
      assert.match(await master.install(join), /^Updated\./mu);
      assert.deepEqual(await listSettings(), settings);
      assert.match(await master.read(CONF), GUARD_ENTRY);
      assert.equal(await master.read(LOADER), readSaltLoader());
      await assertServed('web-1');
      await assertServed('web-2');
      assert.match(await master.install(join), /Already up to date/u);
    },
  );
});
