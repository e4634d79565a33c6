// The reverse of three-hosts.long.test.ts: a move from SQLite on one host to MongoDB on three, first in a
// replica set that the operator runs and then in one that `deploy` installs. The hosts have no Node.js or nats-server.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { SimulatedHost } from './hosts.ts';
import { type OutsideMongodb, startOutsideMongodb } from './outside-mongodb.ts';
import { stageRuntimeArchive } from './runtime-archive.ts';
import { HOOK_LOG, LONG_WAIT, type Site, type SiteContents, skipWithoutSite, startSite } from './site.ts';

describe('an installation on one host', { skip: await skipWithoutSite(), timeout: 2_400_000 }, () => {
  let site: Site;
  let a: SimulatedHost;
  let b: SimulatedHost;
  let backedUp: SiteContents;
  let outside: OutsideMongodb;

  before(async () => {
    site = await startSite(3, ['node', 'nats-server']);
    [a, b] = site.hosts.all;
    await stageRuntimeArchive(site.operator);
    outside = await startOutsideMongodb(site.hosts.gateway);
  });
  after(() => outside?.[Symbol.asyncDispose]());
  after(() => site?.[Symbol.asyncDispose]());

  test('is installed and backed up', async () => {
    await site.writeSiteConfig({ hosts: [b.address] });
    await site.operator.run('colonnade deploy apply');
    await site.operator.run('colonnade deploy master salt-east');
    await site.operator.run('printf first | colonnade pillar create password --root --secret');
    await site.waitForSaltPassword('first');
    await waitFor('its hook', () => b.sh(`cat ${HOOK_LOG}`), LONG_WAIT);
    backedUp = await site.readContents(b);
    await site.operator.run('colonnade backup create one');
  });

  test("a restore onto the operator's replica set prints the commands for its users", async () => {
    const { operator } = site;
    await site.writeSiteConfig({ mongodb: outside.url });
    await operator.run(`cp '${outside.caFile}' secrets/mongodb-ca.crt
for user in pillar-api pillar-merger admin; do echo '${outside.password}' >secrets/mongodb-$user; done`);
    const { stderr } = await operator.attempt('colonnade backup restore one --replace --yes');
    assert.match(stderr, /nothing was changed: MongoDB has no user colonnade-pillar-api/u);
    await outside.runPrintedCommands(stderr);
  });

  test('is restored onto three hosts and that replica set, and its old data is set aside', async () => {
    await site.operator.run('colonnade backup restore one --replace --yes --verify');
    await b.sh('ls /var/lib/colonnade/replaced-*/pillar-api/estate.db; [ ! -e /etc/colonnade/mongodb ]');
    await site.assertRestored(a, backedUp, 'first');
    assert.match(await site.retryCommand('colonnade doctor'), /^ok +mongodb +all three users/mu);
    assert.equal(await site.operator.run('colonnade deploy apply --dry-run'), '');
  });

  test('a missing privilege is reported, along with the command that grants it', async () => {
    const privileges = [{ resource: { db: 'pillars', collection: 'pillars' }, actions: ['remove'] }];
    await outside.run('pillars', { revokePrivilegesFromRole: 'colonnade_api', privileges });
    const { stderr } = await site.operator.attempt('colonnade deploy apply --dry-run');
    assert.match(stderr, /colonnade-pillar-api lacks remove on pillars/u);
    await outside.runPrintedCommands(stderr);
    await site.operator.run('colonnade deploy apply --dry-run');
  });

  test('its data cannot be overwritten or left behind by accident', async () => {
    const { assertRefused } = site.operator;
    await assertRefused(
      'colonnade backup restore one --replace --yes',
      /nothing was changed: .* already has an estate/u,
    );
    await assertRefused(
      'colonnade deploy apply --renew mongodb-pillar-api --yes',
      /Change the password in MongoDB/u,
    );
    const otherDatabaseUrl = outside.url.replace('/pillars?', '/other?');
    await outside.run('admin', { grantRolesToUser: 'colonnade-admin', roles: ['readWriteAnyDatabase'] });
    for (const user of ['colonnade-pillar-api', 'colonnade-pillar-merger'])
      await outside.run('admin', { grantRolesToUser: user, roles: [{ role: 'readWrite', db: 'other' }] });
    await site.writeSiteConfig({ mongodb: otherDatabaseUrl });
    await assertRefused('colonnade deploy apply', /the database other has no estate/u);
    await site.writeSiteConfig();
    await assertRefused('colonnade deploy apply', /an outside MongoDB: to change that, restore a backup/u);
  });

  test('is backed up from that replica set, and restored onto a MongoDB of its own', async () => {
    await site.writeSiteConfig({ mongodb: outside.url });
    backedUp = await site.readContents(a);
    await site.operator.run('colonnade backup create two');
    await site.writeSiteConfig();
    await site.operator.run('colonnade backup restore two --replace --yes --verify');
  });

  test('has all its data on the new hosts, and keeps working', async () => {
    await site.assertRestored(a, backedUp, 'first');
    await site.assertWorksAfterRestore([a, b], backedUp);
  });
});
