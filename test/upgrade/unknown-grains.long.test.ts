import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { findFreePort } from '@colonnade/test-support/free-port';
import { skipWithout } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { type Installation, openInstallation } from '../../packages/deploy/src/installation.ts';
import { checkUpgrade } from '../../packages/deploy/src/upgrade/checks.ts';
import { type Site, startSite } from './stored/site.ts';

const skip = await skipWithout('nats', 'redis');
const UPGRADE = { isResumed: false, to: '0.8.0' };
const FROM_MASTER = { agent_type: 'salt', os: {}, ips: [], roles: [] };
/** Only `east` sends the grain `site`. */
const INVENTORIES = {
  'east/dmz': { ...FROM_MASTER, properties: { grains: { site: 'dmz' } } },
  'east/siteless': { ...FROM_MASTER, properties: { grains: { cpus: 2 } } },
  'east/cmdb': { hostname: 'cmdb' },
  'west/web': { ...FROM_MASTER, properties: { grains: { cpus: 2 } } },
  'west/large': { ...FROM_MASTER, properties: { grains: { cpus: 64 } } },
  'west/mute': undefined,
};
const RULE = {
  any: [
    { not: { field: 'properties.grains.site', op: 'eq', value: 'dmz' } },
    { field: 'properties.grains.cpus', op: 'like', pattern: '64' },
  ],
};

/** The check uses only the API, so `colonnade start` can replace the hosts. */
async function openAsDeployment({ dir, url, adminToken }: Site): Promise<Installation> {
  const file = path.join(dir, 'colonnade.yaml');
  await writeFile(file, 'hosts: [127.0.0.1]');
  const { signal } = new AbortController();
  const caller = { version: UPGRADE.to, signal, print() {}, createSecrets: false };
  return { ...openInstallation(file, caller), hosts: [], url, apiToken: adminToken };
}

test('an upgrade stops for exactly the minions that it would fail', { skip, timeout: 600_000 }, async () => {
  await using dir = await tempDir('unknown-grains');
  const exchangePort = await findFreePort();
  const options = { release: '0.7', dir: dir.path, settings: {}, exchangePort } as const;
  let deployment: Installation;
  {
    await using site = await startSite('release', options);
    deployment = await openAsDeployment(site);
    for (const id of ['east', 'west']) await site.send('POST /masters', { id });
    await site.send('POST /collections', { id: 'inside', name: 'inside' });
    const minions = Object.entries(INVENTORIES).flatMap(([key, facts]) => {
      const [master, id] = key.split('/');
      const minion = { kind: 'minion', master, id, collections: [] };
      return facts ? [minion, { kind: 'inventory', master, minion_id: id, facts }] : minion;
    });
    await writeFile(site.resolvePath('minions.ndjson'), minions.map((row) => JSON.stringify(row)).join('\n'));
    await site.shell('colonnade import minions.ndjson --yes');
    assert.deepEqual(await checkUpgrade(deployment, UPGRADE), []);

    await site.shell(`echo '${JSON.stringify(RULE)}' > rule.json
colonnade collection rule set inside --file rule.json`);
    await assert.rejects(checkUpgrade(deployment, UPGRADE), {
      code: 'misconfigured',
      message:
        /^nothing was changed: .*\n- the rule of inside matches east\/cmdb only because the grains site, cpus are unknown.*\n- the rule of inside matches west\/web only because the grain site is unknown\. Add site to .*$/u,
    });
  }
  const warnings: string[] = [];
  const stopped = { ...deployment, timeoutMs: 1000, print: (line: string) => void warnings.push(line) };
  assert.deepEqual(await checkUpgrade(stopped, { ...UPGRADE, isResumed: true }), []);
  assert.match(String(await checkUpgrade(stopped, UPGRADE)), /^upgrade without checking/u);
  assert.match(String(warnings.at(-1)), /^warning: the running release cannot say .* does not answer/u);

  const starting = { ...deployment, timeoutMs: 120_000 };
  const checkDuringStart = checkUpgrade(starting, UPGRADE).catch(String);
  await using site = await startSite('checkout', options);
  starting.url = site.url;
  assert.match(String(await checkDuringStart), /nothing was changed: .* would get no pillar/u);
  const failed: string[] = [];
  for (const key of Object.keys(INVENTORIES)) {
    const [master, minion_id] = key.split('/');
    await site.send(`GET /explain?master=${master}&minion_id=${minion_id}`).catch((error: Error) => {
      assert.match(error.message, /unknown_grain/u);
      failed.push(key);
    });
  }
  assert.deepEqual(failed, ['east/cmdb', 'west/web']);
});
