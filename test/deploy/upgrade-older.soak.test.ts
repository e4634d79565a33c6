import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RELEASES } from '@colonnade/test-support/releases';
import { VERSION } from '../../packages/service-kit/src/version.ts';
import { skipWithoutSite, startSite } from './site.ts';
import { assertFailedBackupChangesNothing, deployRelease } from './upgrade.ts';

test('apply stops a host of release 0.3, backs it up, upgrades it and starts it', {
  skip: await skipWithoutSite(),
  timeout: 1_200_000,
}, async () => {
  await using site = await startSite();
  const { operator } = site;
  const old = await deployRelease(RELEASES['0.3'], site, site.hosts.all.slice(0, 1));
  assert.match(await operator.run('colonnade deploy apply --dry-run'), /all services\s+stop until/u);

  await assertFailedBackupChangesNothing(site);
  assert.deepEqual(await old.listRunningVersions(), ['0.3.0']);

  assert.match(
    await operator.run('colonnade deploy apply 2>&1'),
    /stopping all services.*backing up 0\.3\.0/su,
  );
  assert.match(await operator.run('colonnade pillar reveal password --root'), /t0/u);
  assert.deepEqual(await old.listRunningVersions(), [VERSION]);
  await site.waitForSaltPassword('t0');

  await old.run('colonnade backup restore before-* --replace --yes');
  assert.deepEqual(await old.listRunningVersions(), ['0.3.0']);
  assert.match(await old.run('colonnade pillar reveal password --root'), /t0/u);
});
