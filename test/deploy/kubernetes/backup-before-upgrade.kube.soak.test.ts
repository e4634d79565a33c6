// Uses this version's CLI on a namespace that still runs 0.6.0, as an operator does just before upgrading.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getCliPath } from '@colonnade/test-support/bundles';
import { RELEASES } from '@colonnade/test-support/releases';
import { skipWithoutCluster, startCluster } from './cluster.ts';
import { openKubeSite, PASSWORD } from './site.ts';

const NEW_CLI = `'${process.execPath}' '${getCliPath()}'`;

test('the new CLI backs up an installation of 0.6.0, and both versions can drill that backup', {
  skip: await skipWithoutCluster(),
  timeout: 1_200_000,
}, async (t) => {
  await using cluster = await startCluster();
  await using site = await openKubeSite(cluster, 'released', RELEASES['0.6']);
  await site.writeSiteConfig({ size: 'small' });
  await site.apply();
  await site.login();
  await site.retryCommand(`printf ${PASSWORD} | colonnade pillar create password --root --secret`);

  const output = await site.run(`exec 2>&1; ${NEW_CLI} backup create saved; ${NEW_CLI} backup drill saved`);
  t.diagnostic(output);
  assert.doesNotMatch(output, /warning|could not/u);
  const { decrypted } = JSON.parse(await site.run('colonnade backup drill saved --json'));
  assert.equal(decrypted, 2, 'the secret and its version');

  const { stdout, stderr } = await site.attempt(`${NEW_CLI} doctor`);
  assert.match(stdout, /^ok +mongodb on mongodb-0/mu, stderr);
  assert.match(stdout, /^ok +proven backup +the last one is from/mu);

  await t.test("0.6.0's CLI backs up with the new image", async () => {
    const oldCli = `'${process.execPath}' '${site.release}/lib/colonnade.cjs'`;
    await site.useRelease();
    await site.writeSiteConfig({ size: 'small' });
    await site.run(`${oldCli} backup create paused; colonnade backup drill paused`);
  });
});
