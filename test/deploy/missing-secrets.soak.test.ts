import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { Operator } from './operator.ts';
import { type Site, skipWithoutSite, startSite } from './site.ts';

describe('three installed hosts', {
  skip: await skipWithoutSite(),
  timeout: 2_700_000,
}, () => {
  let site: Site;
  let operator: Operator;

  before(async () => {
    site = await startSite();
    ({ operator } = site);
    await site.writeSiteConfig({ settings: {} });
    await operator.run(`colonnade deploy apply; . ./cli.env; colonnade deploy master salt-east
printf first | colonnade pillar create password --root --secret`);
  });
  after(() => site?.[Symbol.asyncDispose]());

  test('apply names any single missing secrets file, and the installation keeps running', {
    timeout: 1_800_000,
  }, async (t) => {
    const names = await operator.run("cd secrets; find . -type f ! -name '.*' | cut -c 3- | sort");
    // Every host has the same kinds of certificates and keys, so the first host's stand for the others'.
    const isRepeated = (name: string) =>
      site.hosts.all.slice(1).some(({ address }) => name.includes(address));
    // Use a subtest per file, because the runner kills a test file that is silent for too long.
    for (const name of names
      .trim()
      .split('\n')
      .filter((candidate) => !isRepeated(candidate))) {
      await t.test(name, async () => {
        await operator.run(`mv secrets/${name} kept`);
        const { stdout, stderr } = await operator.attempt('colonnade deploy apply');
        await operator.run(`[ -e secrets/${name} ] || mv kept secrets/${name}`);
        assert.ok((stdout + stderr).includes(name), stdout + stderr);
        await site.retryCommand('colonnade pillar reveal password --root');
      });
    }
    await site.waitForSaltPassword('first');
  });
});
