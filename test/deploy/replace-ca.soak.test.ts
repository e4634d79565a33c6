// Follows the manual's procedures for the CA and for lost files on an installed host.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { type Site, skipWithoutSite, startSite } from './site.ts';

describe('an installed host', { skip: await skipWithoutSite(), timeout: 1_200_000 }, () => {
  let site: Site;

  before(async () => {
    site = await startSite();
    await site.operator.writeConfig({ hosts: [site.hosts.all[0].address], ssh: site.hosts.ssh });
    await site.operator.run(`colonnade deploy apply; . ./cli.env; colonnade deploy master salt-east
printf first | colonnade pillar create password --root --secret`);
  });
  after(() => site?.[Symbol.asyncDispose]());

  test('apply restores a root key that health reports as lost', async () => {
    const [host] = site.hosts.all;
    await host.sh('rm /etc/colonnade/crypto-kms/kms-root-key');
    await site.retryCommand('colonnade health | grep "kms-root-key is missing"');
    await site.operator.run('colonnade deploy apply');
    await host.sh('systemctl restart colonnade-crypto-kms');
    await site.waitForSaltPassword('first');
  });

  test('Salt gets its secret after each step of replacing the CA', async () => {
    const { run, assertRefused } = site.operator;
    const renew = async (file: string) => {
      await run(`colonnade deploy apply --yes --renew ${file}`);
      await site.waitForSaltPassword('first');
    };
    await renew('ca.key');
    await assertRefused('colonnade deploy apply --renew ca.crt', /salt-east cannot check/u);
    await run('colonnade deploy master salt-east');
    await renew('ca.crt');
    await renew('ca.crt');
    assert.equal(await run('grep -c BEGIN secrets/ca.crt'), '1\n');
    assert.match((await site.operator.attempt('colonnade doctor')).stdout, /^ok +certificates on /mu);
  });
});
