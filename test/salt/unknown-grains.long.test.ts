import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { createHealthClient } from '@colonnade/test-support/health';
import { startSalt } from '@colonnade/test-support/salt';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { findSaltSkipReason } from './full-stack.ts';

const SECRET = 'not for the DMZ';
const CAUSE = /the rule of inside matches this minion only because the grain zone is unknown\. Add zone to/u;

test("the minion in the DMZ doesn't get the secret, whether or not its master sends the grain", {
  skip: await findSaltSkipReason(),
  timeout: 1_200_000,
}, async () => {
  await using world = await startTestStack();
  const { api, stack } = world;
  const { redisUser, redisPassword, token } = await world.addMaster('m1');
  const estate = createEstateWriter(api);
  await estate.collection('inside');
  await estate.pillar({ tgt_type: 'collection', collection_id: 'inside' }, 'vpn', SECRET, true);
  const excludeDmz = (grain: string) => {
    const rule = { not: { field: `properties.grains.${grain}`, op: 'eq', value: 'dmz' } };
    return api.call('PUT', '/collections/inside/rule', rule, { 'if-match': '*' });
  };
  // No minion is registered yet, so nothing shows that the master doesn't send this grain.
  await excludeDmz('zone');
  const { value } = await api.call('POST', '/tokens', { sub: 'sender', inventories_of: 'm1' });
  await using salt = await startSalt({
    version: '3008',
    install: 'files',
    minion: 'proxy-1',
    secrets: { password: redisPassword, token, inventory: (value as { token: string }).token },
    colonnade: (file) => ({
      master: 'm1',
      host: stack.redis.host,
      port: stack.redis.port,
      username: redisUser,
      password_file: file('password'),
      token_file: file('token'),
      api_url: stack.api.url,
      inventory_token_file: file('inventory'),
      inventory_grains: ['site'],
    }),
    states: {},
  });
  async function fetchPillar(grains: object): Promise<string> {
    await writeFile(path.join(salt.dir, 'etc', 'grains'), JSON.stringify(grains));
    return (await salt.saltCall('pillar.items', ...salt.unmask)).text;
  }

  const refused = await fetchPillar({ zone: 'dmz' });
  assert.ok(!refused.includes(SECRET));
  assert.match(refused, /COLONNADE_BAD_REQUEST/u);
  await waitFor('the cause in the log', async () =>
    CAUSE.test(await readFile(path.join(salt.dir, 'master', 'log'), 'utf8')),
  );
  const health = createHealthClient(stack.api.url, stack.secrets.adminToken);
  await waitFor('the cause in health', async () => CAUSE.test(JSON.stringify(await health.fetchReport())), {
    limitMs: 60_000,
    everyMs: 500,
  });

  // The master sends `site`, so a minion that lacks it is simply outside the DMZ.
  await excludeDmz('site');
  assert.ok((await fetchPillar({})).includes(SECRET));
  const excluded = await fetchPillar({ site: 'dmz' });
  assert.ok(!excluded.includes(SECRET));
  assert.match(excluded, /"bridge": "ok"/u);
});
