import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipWithoutSite, startSite } from '../../deploy/site.ts';
import { CREATE_WEB_SECRET, GENEROUS_BUDGET } from './estate.ts';
import { createMasterRoot } from './master-root.ts';

const WRITE_INSTALLER = 'colonnade deploy master north --installer join-north';

test('an installer from deploy serves a new minion by its grains, and a second one creates no tokens', {
  skip: await skipWithoutSite(),
  timeout: 1_200_000,
}, async () => {
  await using site = await startSite();
  const { operator } = site;
  await site.writeSiteConfig({ hosts: [site.hosts.all[0].address], url: undefined });
  await operator.run(`colonnade deploy apply; . ./cli.env; ${WRITE_INSTALLER}; ${CREATE_WEB_SECRET}`);
  await using master = await createMasterRoot();
  await master.write('etc/salt/master.d/budget.conf', GENEROUS_BUDGET);
  assert.match(await master.install(operator.resolvePath('join-north')), /^Joined\./mu);
  assert.partialDeepStrictEqual(await master.compilePillar('web-9', { roles: ['web'] }), {
    db_password: 'hunter2',
  });
  await operator.run(`mv join-north first; ${WRITE_INSTALLER}; cmp first join-north`);
});
