// The reports of a master's host, and the files of its Salt module.
import assert from 'node:assert/strict';
import { rm, symlink } from 'node:fs/promises';
import { derivePublicBridgeKey } from '@colonnade/contracts';
import { createApiClient } from '@colonnade/embedded';
import { REPO_ROOT } from '@colonnade/test-support/repo-root';
import { waitFor } from '@colonnade/test-support/wait-for';
import { startMasterHost } from '../../salt/fleet/master-host.ts';
import { createSites, getSiteSecret } from '../../salt/fleet/sites.ts';
import type { StoredFormat } from './format.ts';
import { LONG_WAIT, type Site } from './site.ts';

async function selectModule({ root, resolvePath }: Site): Promise<void> {
  await rm(resolvePath('module'), { force: true });
  await symlink(root, resolvePath('module'));
}

async function startHost(site: Site) {
  const { url: apiUrl, redisPort, readText, resolvePath } = site;
  const api = createApiClient(apiUrl, site.adminToken);
  await createSites(api);
  await site.shell('colonnade master create north --save north');
  const credentials = {
    master: 'north',
    token: await readText('north/token'),
    redisUser: 'master-north',
    redisPassword: await readText('north/redis-password'),
    redisAclRules: [],
  };
  const bridgeKey = derivePublicBridgeKey(await readText('.colonnade/data/secrets/bridge-key'), 'bridge-key');
  await selectModule(site);
  const options = { release: resolvePath('module'), bridgeKey };
  return await startMasterHost(resolvePath('host'), { api, apiUrl, redisPort, credentials }, options);
}

const fetchKeyTimes = async (site: Site) => ({
  changed: (await site.send('GET /masters/north/minions/rebuilt')).key_changed_at,
  gone: (await site.send('GET /masters/north/minions/retired')).key_gone_since,
});

export const describeFleet = (hoursStopped: number): StoredFormat => ({
  name: "a master's reports, marks and identity key",
  since: '0.6',
  async write(release, resources) {
    const host = resources.use(await startHost(release));
    for (const id of ['retired', 'rebuilt']) {
      await host.acceptKey(id, 'first');
      await waitFor('a first pillar', async () => (await host.connect(id, 'ber')).vpn, LONG_WAIT);
      await host.disconnect(id);
    }
    // A key counts as changed only after an earlier one has been reported.
    const rekey = async () => {
      await host.acceptKey('rebuilt', crypto.randomUUID());
      return (await fetchKeyTimes(release)).changed;
    };
    await waitFor('the new key', rekey, LONG_WAIT);
    await host.deleteKey('retired');
    await waitFor('the deleted key', async () => (await fetchKeyTimes(release)).gone, LONG_WAIT);
    const keyTimes = await fetchKeyTimes(release);
    const identity = JSON.parse(await release.readText('host/identity'));

    return {
      async whileStopped() {
        await host.acceptKey('newcomer', 'first');
        assert.ok((await host.connect('newcomer', 'ams'))._errors);
        await selectModule({ ...release, root: REPO_ROOT });
        await host.restart();
        await host.setClockAhead(hoursStopped * 3600);
      },
      async check(site) {
        // The mark of the failed request makes the module repeat it.
        const readSecret = async () => (await host.getCachedPillar('newcomer')).vpn;
        assert.equal(
          await waitFor('a retry', readSecret, LONG_WAIT).catch(host.getLog),
          getSiteSecret('ams'),
        );
        const { key, token } = JSON.parse(await site.readText('host/identity'));
        assert.equal(key, identity.key ?? assert.fail('no key'));
        assert.notEqual(token, identity.token);
        assert.deepEqual(await fetchKeyTimes(site), keyTimes);
      },
    };
  },
});
