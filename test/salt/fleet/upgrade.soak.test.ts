import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import path from 'node:path';
import { test } from 'node:test';
import { createMasterRedisUser, registerMaster } from '@colonnade/embedded';
import { skipWithoutSalt } from '@colonnade/test-support/python';
import { installRelease, RELEASES } from '@colonnade/test-support/releases';
import { REPO_ROOT } from '@colonnade/test-support/repo-root';
import { skipWithout } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { waitUntilReady } from '../../faults/cluster/replicas.ts';
import { startInstallation } from '../../upgrade/installation.ts';
import { LONG_WAIT } from './fleet.ts';
import { startMasterHost } from './master-host.ts';
import { createSites, getSiteSecret, SITES } from './sites.ts';

const skip = (await skipWithoutSalt()) || (await skipWithout('nats', 'redis'));

for (const [name, commit] of Object.entries({ '0.5': RELEASES['0.5'], '0.6': '6d2be914' }))
  test(
    `this module and ${name}'s work with every mix of pillar-api and mergers`,
    { skip, timeout: 900_000 },
    () => checkMixes(commit, name !== '0.5'),
  );

async function checkMixes(commit: string, acceptsReports: boolean): Promise<void> {
  await using resources = new AsyncDisposableStack();
  const release = await installRelease(commit);
  const dir = resources.use(await tempDir('fleet-upgrade')).path;
  const storeUrl = `sqlite://${dir}/estate/estate.sqlite`;
  const { system, replicas, redis, select } = await startInstallation({ dir, release, storeUrl }, resources);
  const api = system.directApi;
  const credentials = await registerMaster(api, 'm1', []);
  await createMasterRedisUser(redis, credentials);
  await createSites(api);
  const servers = {
    api,
    apiUrl: String(replicas.get('pillar-api-1')?.url),
    redisPort: redis.port,
    credentials,
  };
  const old = resources.use(await startMasterHost(path.join(dir, 'old'), servers, { release }));
  const current = resources.use(await startMasterHost(path.join(dir, 'new'), servers));
  for (const host of [old, current]) await host.acceptKey(host.name, 'key');
  const withoutToken = { colonnade: { inventory_token_file: undefined } };
  const mute = resources.use(await startMasterHost(path.join(dir, 'mute'), servers, withoutToken));
  await mute.acceptKey(current.name, 'key');
  const listProcesses = (service: string) => [...replicas.values()].filter(({ name }) => name === service);

  // Retries need nothing from the servers.
  for (const merger of listProcesses('pillar-merger')) await merger.kill('SIGTERM');
  assert.ok((await current.connect(current.name, 'ber'))._errors);
  for (const merger of listProcesses('pillar-merger')) await merger.restart();
  await waitFor('a retry', async () => (await current.getCachedPillar(current.name)).vpn, LONG_WAIT);

  if (acceptsReports) {
    // Noticing a new key takes two reports, and the setup would have been sent between them.
    const isRekeyed = async () => {
      await current.acceptKey(current.name, randomUUID());
      const { value } = await api.call('GET', '/minions?rekeyed=true');
      return (value as { items: unknown[] }).items.length > 0;
    };
    await waitFor('two reports', isRekeyed, LONG_WAIT);
    assert.doesNotMatch(current.getLog(), /refused this master's report|cannot report this host's setup/u);
  }

  for (const version of [REPO_ROOT, release])
    for (const service of ['pillar-api', 'pillar-merger']) {
      await select(version);
      for (const replica of listProcesses(service)) await replica.restart();
      await waitUntilReady([...replicas.values()]);
      // The first request of each round uses the note from the round before.
      for (const host of [old, current])
        for (const site of [...SITES, 'ber'])
          assert.equal((await host.connect(host.name, site)).vpn, getSiteSecret(site), host.getLog());
      assert.equal((await mute.connect(current.name, 'ber')).vpn, getSiteSecret('ber'), mute.getLog());
    }
}
