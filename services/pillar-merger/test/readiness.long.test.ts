import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitFor } from '@colonnade/test-support/wait-for';
import { rootTarget, startWorld, toPillarOrCode, waitForFirstReply } from './support.ts';

test('a merger is ready only while it can merge, and its trials leave one audit record after an outage', async () => {
  await using world = await startWorld();
  const master = await world.addMaster('salt-1');
  await world.addMinion('salt-1', 'web-1');
  await world.addSecret(rootTarget, 'password', 'sesame');
  await world.kms.kill('SIGKILL');
  const merger = await world.startMerger();
  const readReadiness = async () => await (await fetch(`${merger.url}/readyz`)).text();
  const waitUntilReady = () => waitFor('readiness', async () => (await fetch(`${merger.url}/readyz`)).ok);
  const waitForReason = (reason: RegExp) =>
    waitFor(String(reason), async () => {
      assert.match(await readReadiness(), reason);
      return true;
    });
  const listTrialRecords = async () =>
    (await world.readAuditRecords()).filter(({ user }) => user.username === 'system:pillar-merger');

  // Without crypto-kms's public keys, it could not even check a master's token.
  await waitForReason(/^\{"ok":false.*"merge","ok":false,"reason":"[^"]*keys/u);
  await world.kms.restart();
  await waitUntilReady();
  const request = () => master.client.requestPillar({ minionId: 'web-1', pillarenv: 'auto', ttlMs: 2000 });
  assert.deepEqual(toPillarOrCode(await waitForFirstReply(request)), { password: 'sesame' });
  assert.deepEqual(await listTrialRecords(), []);

  // NATS answers everything but stores no audit record, which is what a full disk leaves behind.
  const observer = await world.bus.connectObserver();
  const { config } = (await observer.request('$JS.API.STREAM.INFO.AUDIT')).json<{ config: object }>();
  const update = (change: object) =>
    observer.request('$JS.API.STREAM.UPDATE.AUDIT', JSON.stringify({ ...config, ...change }));
  await update({ max_msg_size: 1 });
  assert.equal((await request()).ok, false);
  await waitForReason(/^\{"ok":false.*"merge","ok":false,"reason":"[^"]*audit/u);
  await update({});
  await waitUntilReady();
  const records = await listTrialRecords();
  assert.deepEqual(
    records.map(({ requestURI, objectRef }) => [requestURI, objectRef]),
    [['/trial-merge', undefined]],
  );
  await observer.close();
});
