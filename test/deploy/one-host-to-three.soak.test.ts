// The reverse of three-hosts.long.test.ts: a move from SQLite on one host to MongoDB on three.
import { after, before, describe, test } from 'node:test';
import { waitFor } from '../support/wait-for.ts';
import type { Hosts } from './hosts.ts';
import { type Contents, HOOK_LOG, PATIENTLY, type Site, skipWithoutSite, startSite } from './site.ts';

describe('an installation on one host', { skip: await skipWithoutSite(), timeout: 1_200_000 }, () => {
  let site: Site;
  let [a, b] = [] as unknown as Hosts['all'];
  let backedUp: Contents;

  before(async () => {
    site = await startSite();
    [a, b] = site.hosts.all;
  });
  after(() => site?.[Symbol.asyncDispose]());

  test('is installed and backed up', async () => {
    await site.describeAs({ hosts: [b.address] });
    await site.operator.run('colonnade deploy apply');
    await site.operator.run('colonnade deploy master salt-east');
    await site.operator.run('printf first | colonnade pillar create password --root --secret');
    await site.untilSaltGets('first');
    await waitFor('its hook', () => b.sh(`cat ${HOOK_LOG}`), PATIENTLY);
    backedUp = await site.readContents(b);
    await site.operator.run('colonnade backup create one');
  });

  test('is restored onto three hosts, and its old data is set aside', async () => {
    await site.describeAs();
    await site.operator.run('colonnade backup restore one --replace --yes --verify');
    await b.sh('ls /var/lib/colonnade/replaced-*/pillar-api/estate.db');
  });

  test('has all its data on the new hosts, and keeps working', async () => {
    await site.assertRestored(a, backedUp, 'first');
    await site.assertGoesOn([a, b], backedUp);
  });
});
