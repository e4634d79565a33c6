// Upgrades an installation from the last release to this version. Each test builds on the previous one.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { LAST_RELEASE } from '@colonnade/test-support/releases';
import type { SimulatedHost } from './hosts.ts';
import type { Operator } from './operator.ts';
import { type Site, skipWithoutSite, startSite } from './site.ts';
import { deployRelease, testUpgrade, writeUntracedConfig } from './upgrade.ts';

describe('four hosts installed by the last release', {
  skip: await skipWithoutSite(),
  timeout: 2_700_000,
}, () => {
  let site: Site;
  let operator: Operator;
  let a: SimulatedHost;
  let b: SimulatedHost;
  let c: SimulatedHost;
  let d: SimulatedHost;

  before(async () => {
    site = await startSite(4);
    ({ operator } = site);
    [a, b, c, d] = site.hosts.all as [SimulatedHost, SimulatedHost, SimulatedHost, SimulatedHost];
    await deployRelease(LAST_RELEASE, site);
  });
  after(() => site?.[Symbol.asyncDispose]());

  testUpgrade(() => site);

  test('a host removed from colonnade.yaml is stopped and wiped after confirmation', async () => {
    await writeUntracedConfig(site, { hosts: [a, b, c].map(({ address }) => address) });
    await operator.assertRefused('colonnade deploy apply', new RegExp(`stop ${d.address} .*add --yes`, 'u'));
    assert.notEqual(await d.sh("pgrep -f '[l]ib/pillar-api'"), '');
    assert.match(
      await operator.run('colonnade deploy apply --yes 2>&1'),
      /stopped, and its secrets are deleted/u,
    );
    assert.equal(
      await d.sh("pgrep -f '[l]ib/pillar-|[h]aproxy'; ls -d /etc/colonnade /opt/colonnade 2>/dev/null; true"),
      '',
    );
  });

  test('the credentials that the removed host held can be renewed', async () => {
    const names = [
      'pillar-api.nk',
      'admin-token',
      'mongodb-pillar-api',
      'pillar-merger.nk',
      'redis-merger',
      'mongodb-pillar-merger',
    ];
    await operator.run(
      `cp secrets/admin-token old-token; colonnade deploy apply --yes ${names.map((name) => `--renew ${name}`).join(' ')}`,
    );
    await operator.run('! cmp -s old-token secrets/admin-token');
    await site.retryCommand('colonnade pillar reveal password --root');
    await site.waitForSaltPassword('first');
  });

  test('a lost secrets folder is rebuilt', async () => {
    await operator.run('mv secrets lost; colonnade deploy recover --yes; cp -r lost/masters secrets');
    await site.waitForSaltPassword('first');
    await site.retryCommand('colonnade doctor');
  });

  test('Redis gets a certificate from the new CA only after confirmation while a master still has the old CA', async () => {
    await operator.run(`rm secrets/redis-${a.address}.crt`);
    await operator.assertRefused('colonnade deploy apply', /salt-east cannot check .*add --yes/u);
    await site.waitForSaltPassword('first');
    await operator.run('colonnade deploy master salt-east; colonnade deploy apply');
    await site.waitForSaltPassword('first');
  });
});
