import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { createUserNkey } from '@colonnade/bus';
import { needsMigration, snapshotStore } from '@colonnade/estate-store';
import { findFreePort } from '@colonnade/test-support/free-port';
import { skipWithout } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { type BackupManifest, ESTATE_FILE } from '../../packages/deploy/src/backup/manifest.ts';
import { listBackupRankChanges } from '../../packages/deploy/src/backup/rank-changes.ts';
import { cleanUpTrialBackup } from '../../packages/deploy/src/backup/trial-cleanup.ts';
import { type Installation, openInstallation } from '../../packages/deploy/src/installation.ts';
import { checkUpgrade } from '../../packages/deploy/src/upgrade/checks.ts';
import { createLogger } from '../../packages/service-kit/src/index.ts';
import { readPillarApiConfig } from '../../services/pillar-api/src/config.ts';
import { waitForHandover } from '../../services/pillar-api/src/features/handover.ts';
import { type Site, startSite } from './stored/site.ts';

const skip = await skipWithout('nats', 'redis');
const UPGRADE = { isResumed: false, to: '0.8.0' };
const LOOKUP = 'colonnade_secret/pw';
const LISTED = new RegExp(
  ['api_key', LOOKUP]
    .map(
      (name) => `- ${name} in the collection db would override the one in m1.secrets, for m1/db-1\\. To keep`,
    )
    .join('.*\\n.*'),
  'u',
);

/** The check uses only the API, so `colonnade start` can replace the hosts. */
async function openAsDeployment({ dir, url, adminToken }: Site): Promise<Installation> {
  const file = path.join(dir, 'colonnade.yaml');
  await writeFile(file, 'hosts: [127.0.0.1]');
  const { signal } = new AbortController();
  const caller = { version: UPGRADE.to, signal, print() {}, createSecrets: false };
  return { ...openInstallation(file, caller), hosts: [], url, apiToken: adminToken };
}

async function findWinner(site: Site, query = ''): Promise<string> {
  const { keys } = await site.send(`GET /explain?master=m1&minion_id=db-1${query}`);
  return keys.find(({ name }: { name: string }) => name === 'api_key').winner.tgt_id;
}

test('every kind of upgrade stops for an override that loses, but a restore does not', {
  skip,
  timeout: 600_000,
}, async () => {
  await using dir = await tempDir('secrets-rank');
  const options = {
    release: '0.7',
    dir: dir.path,
    settings: {},
    exchangePort: await findFreePort(),
  } as const;
  const store = {
    kind: 'sqlite',
    path: path.join(dir.path, '.colonnade/data/estate/estate.sqlite'),
  } as const;
  let deployment: Installation;
  let clockWhileLosing = 0;
  {
    await using site = await startSite('release', options);
    deployment = await openAsDeployment(site);
    await site.send('POST /masters', { id: 'm1' });
    const odd = {
      tgt_type: 'root',
      name: `${LOOKUP};env=stage`,
      outline: { '!secret': 'odd' },
      hidden: true,
    };
    await site.send('POST /pillars', odd);
    const message = /colonnade_secret\/pw;env=stage in base would become the value of pw for /u;
    await assert.rejects(checkUpgrade(deployment, UPGRADE), { message });
    assert.deepEqual(await checkUpgrade(deployment, { ...UPGRADE, from: UPGRADE.to }), []);
    await using copy = await tempDir('odd-name');
    await snapshotStore(store, path.join(copy.path, ESTATE_FILE));
    assert.match(String(await listBackupRankChanges(copy.path)), message);
    await site.shell(`colonnade pillar delete '${odd.name}' --base --yes`);
    const rule = { field: 'master', op: 'eq', value: 'm1' };
    const records = [
      ...['db', 'm1.secrets'].map((id) => ({ kind: 'collection', id, name: id, rule })),
      { kind: 'minion', master: 'm1', id: 'db-1', collections: [] },
    ];
    await writeFile(site.resolvePath('fleet.ndjson'), records.map((row) => JSON.stringify(row)).join('\n'));
    await site.shell('colonnade import fleet.ndjson --yes');
    for (const collection_id of ['m1.secrets', 'db']) {
      assert.deepEqual(await checkUpgrade(deployment, UPGRADE), []);
      const pillars = [
        { name: 'api_key', value: collection_id, is_secret: true },
        { name: 'port', value: 5432 },
        { name: LOOKUP, outline: { '!secret': collection_id }, hidden: true },
      ];
      for (const pillar of pillars) {
        const { clock } = await site.send('POST /pillars', {
          tgt_type: 'collection',
          collection_id,
          ...pillar,
        });
        clockWhileLosing = clock;
      }
    }
    await assert.rejects(checkUpgrade(deployment, UPGRADE), { code: 'misconfigured', message: LISTED });
  }
  await assert.rejects(startSite('checkout', options), { message: LISTED });
  const env = {
    STORE_PATH: store.path,
    NATS_URL: `nats://127.0.0.1:${options.exchangePort}`,
    NATS_NKEY_SEED: createUserNkey().seed,
  };
  const logger = createLogger({ service: 'pillar-api', level: 'silent' });
  await assert.rejects(waitForHandover(readPillarApiConfig(env), logger, undefined), {
    message: LISTED,
  });

  const backup = path.join(dir.path, 'backup');
  await mkdir(backup);
  await snapshotStore(store, path.join(backup, ESTATE_FILE));
  assert.equal((await listBackupRankChanges(backup)).length, 2);
  const manifest = { files: { [ESTATE_FILE]: '' } } as unknown as BackupManifest;
  await using restorable = await cleanUpTrialBackup(deployment, backup, manifest, true);
  const isUnmigrated = (folder: string) =>
    needsMigration({ kind: 'sqlite', path: path.join(folder, ESTATE_FILE) });
  assert.deepEqual([await isUnmigrated(backup), await isUnmigrated(restorable.dir)], [true, false]);

  {
    await using site = await startSite('release', options);
    assert.equal(await findWinner(site), 'm1.secrets');
    await site.shell('colonnade minion set m1 db-1 --collection db');
    assert.equal(await findWinner(site), 'db');
    assert.deepEqual(await checkUpgrade({ ...deployment, url: site.url }, UPGRADE), []);
  }
  await using site = await startSite('checkout', options);
  await site.shell('colonnade minion set m1 db-1 --collection db --collection m1.secrets');
  assert.equal(await findWinner(site), 'db');
  assert.equal(await findWinner(site, `&at=${clockWhileLosing}`), 'm1.secrets');
});
