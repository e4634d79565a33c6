import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createHealthClient } from '@colonnade/test-support/health';
import { sendPlain, startApiWorld, toPlainBody } from '@colonnade/test-support/pillar-api/harness';

test('a replica reports the value that another one could not generate', async () => {
  await using world = await startApiWorld();
  const otherHealth = createHealthClient((await world.startApi()).url, world.adminToken);
  const send = async (method: string, url: string, body: object, headers = {}) => {
    const response = await sendPlain(world.admin, method, url, body, headers);
    assert.ok(response.status < 300, JSON.stringify(toPlainBody(response)));
  };
  await otherHealth.fetchReport();
  await send('POST', '/masters', { id: 'east' });
  const outline = { '!generate': { type: 'password', per: 'minion' } };
  await send('POST', '/pillars', { tgt_type: 'root', name: 'agent', outline });
  await world.kms.kill('SIGKILL');
  await send('PUT', '/masters/east/minions/web-1', { collections: [] }, { 'if-none-match': '*' });
  await otherHealth.waitForFinding('generated', /1 generated value of .* cannot be created/u);
});
