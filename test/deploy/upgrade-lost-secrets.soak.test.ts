// An upgraded installation loses its secrets, first all and then one at a time. Each test builds on the previous one.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { LAST_RELEASE } from '../upgrade/release.ts';
import type { Host } from './hosts.ts';
import type { Operator } from './operator.ts';
import { type Site, skipWithoutSite, startSite } from './site.ts';
import { installWith } from './upgrade.ts';

describe('three hosts upgraded from the last release', {
  skip: await skipWithoutSite(),
  timeout: 2_700_000,
}, () => {
  let site: Site;
  let operator: Operator;
  let [a, b, c] = [] as unknown as [Host, Host, Host];

  before(async () => {
    site = await startSite();
    ({ operator } = site);
    [a, b, c] = site.hosts.all;
    await installWith(LAST_RELEASE, site);
    await operator.run('colonnade deploy apply');
  });
  after(() => site?.[Symbol.asyncDispose]());

  test('a lost secrets folder is rebuilt', async () => {
    await operator.run('mv secrets lost; colonnade deploy recover --yes; cp -r lost/masters secrets');
    await site.untilSaltGets('first');
    await site.untilRuns('colonnade doctor');
  });

  test('Redis gets a certificate from the new CA only after confirmation while a master still has the old CA', async () => {
    await operator.run(`rm secrets/redis-${a.address}.crt`);
    await operator.refused('colonnade deploy apply', /salt-east cannot check .*add --yes/u);
    await site.untilSaltGets('first');
    await operator.run('colonnade deploy master salt-east; colonnade deploy apply');
    await site.untilSaltGets('first');
  });

  test('apply names any single missing secrets file, and the installation keeps running', {
    timeout: 1_800_000,
  }, async (t) => {
    const names = await operator.run('cd secrets; find . -type f ! -name .gitignore | cut -c 3- | sort');
    // Every host has the same kinds of certificates and keys, so the first host's stand for the others'.
    const isRepeated = (name: string) => [b, c].some(({ address }) => name.includes(address));
    // Use a subtest per file, because the runner kills a test file that is silent for too long.
    for (const name of names
      .trim()
      .split('\n')
      .filter((one) => !isRepeated(one))) {
      await t.test(name, async () => {
        await operator.run(`mv secrets/${name} kept`);
        const { stdout, stderr } = await operator.attempt('colonnade deploy apply');
        await operator.run(`[ -e secrets/${name} ] || mv kept secrets/${name}`);
        assert.ok((stdout + stderr).includes(name), stdout + stderr);
        await site.untilRuns('colonnade pillar reveal password --root');
      });
    }
    await site.untilSaltGets('first');
  });
});
