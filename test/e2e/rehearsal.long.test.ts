// The services of a rehearsal. test/deploy/folder-copy.long.test.ts shows when `deploy` gives them that setting.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { startStack } from '@colonnade/embedded';
import { eventually } from '@colonnade/test-support/eventually';
import { createExchangeTestClient } from '@colonnade/test-support/exchange-client';
import { writeKubeconfig } from '@colonnade/test-support/fake-webhook';
import { tempDir } from '@colonnade/test-support/temp';
import { describeLaterChanges } from '../../packages/deploy/src/backup/later-changes.ts';
import type { Installation } from '../../packages/deploy/src/installation.ts';

test('a rehearsal calls nothing outside itself, and catches up once it is promoted', async (t) => {
  await using temp = await tempDir('rehearsal');
  const requests: string[] = [];
  await using outside = createServer(async (request, response) => {
    requests.push(`${request.url} ${await text(request)}`);
    response.end('{}');
  });
  await once(outside.listen(0, '127.0.0.1'), 'listening');
  const origin = `http://127.0.0.1:${(outside.address() as AddressInfo).port}`;
  const auditWebhookFile = await writeKubeconfig(temp.path, { server: `${origin}/audit` }, {});
  const start = (env: Record<string, string>) =>
    startStack({
      dir: path.join(temp.path, 'data'),
      report() {},
      mergers: 0,
      exchangePort: 0,
      auditWebhookFile,
      env: {
        WEBHOOK_ORIGINS: origin,
        OTEL_EXPORTER_OTLP_ENDPOINT: origin,
        OTEL_BSP_SCHEDULE_DELAY: '50',
        AUDIT_WEBHOOK_BATCH_MAX_WAIT_MS: '50',
        RELAY_LEASE_MS: '2000',
        ...env,
      },
    });
  const hookMark = path.join(temp.path, 'hook-ran');
  const subscription = { events: ['shop:*'], webhook: `${origin}/events` };
  let publishToken: string;
  {
    await using stack = await start({ REHEARSAL: 'true' });
    const { admin, register } = createExchangeTestClient(stack);
    const hook = path.join(stack.hooksDir, 'external-event/10-mark');
    await writeFile(hook, `#!/bin/sh\ntouch ${hookMark}\n`, { mode: 0o700 });
    const shop = await register('shop', { types: [{ type: 'paid' }], subscription });
    publishToken = shop.token;
    assert.equal((await shop.call('POST /events', { id: 'rehearsed', type: 'paid' })).status, 201);
    await eventually('the hook', async () => (await admin('GET /hooks/runs')).text.includes('10-mark'));
    assert.deepEqual([existsSync(hookMark), requests.map((line) => line.split(' ')[0])], [false, []]);
    await eventually('the reason', async () =>
      (await admin('GET /services/shop/subscription')).text.includes('this is a rehearsal'),
    );

    await t.test('a running installation says how much a restore would undo', async () => {
      const site = { config: {}, apiToken: stack.secrets.adminToken } as Installation;
      const since = new Date().toISOString();
      assert.equal(await describeLaterChanges(site, stack.api.url, since), undefined);
      for (const name of ['motd', 'password']) {
        const pillar = { tgt_type: 'root', name, value: 'hunter2', is_secret: name === 'password' };
        assert.equal((await admin('POST /pillars', pillar)).status, 201);
      }
      const expected = 'at least 2 changes to pillars, which include 1 secret: password';
      await eventually(expected, async () =>
        (await describeLaterChanges(site, stack.api.url, since))?.endsWith(expected),
      );
    });
  }
  assert.deepEqual(requests, []);

  await using stack = await start({});
  for (const pattern of [/^\/events .*"rehearsed"/u, /^\/audit .*shop/su, /^\/v1\/traces /u])
    await eventually(String(pattern), () => requests.some((line) => pattern.test(line)));
  await fetch(`${stack.api.url}/events`, {
    method: 'POST',
    headers: { authorization: `Bearer ${publishToken}`, 'content-type': 'application/json' },
    body: JSON.stringify({ id: 'real', type: 'paid' }),
  });
  await eventually('the hook to run', () => existsSync(hookMark));
});
