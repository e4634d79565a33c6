import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { BRIDGE_CONSUMER_GROUP, bridgeRequestKey } from '@colonnade/contracts';
import { waitFor } from '@colonnade/test-support/wait-for';
import { minionTarget, rootTarget, startWorld, toPillarOrCode } from './support.ts';

const REQUESTS = 2000;
const MINIONS = 20;
/** The number of concurrent requests. */
const CONCURRENCY = 100;
/** The maximum that a merger allows, so that a stall is not mistaken for a crash. */
const CLAIM_IDLE_MS = 3000;

test('when one of two mergers is killed, every request gets one correct reply or times out', async () => {
  await using world = await startWorld();
  const master = await world.addMaster('salt-1');
  await world.addPillar(rootTarget, 'role', 'any');
  for (let i = 0; i < MINIONS; i++) {
    await world.addMinion('salt-1', `web-${i}`);
    await world.addPillar(minionTarget(`web-${i}`, 'salt-1'), 'me', `web-${i}`);
    await world.addSecret(minionTarget(`web-${i}`, 'salt-1'), 'password', `secret of web-${i}`);
  }
  const env = { MERGER_CLAIM_IDLE_MS: String(CLAIM_IDLE_MS), MERGER_CONCURRENCY: '64' };
  const mergers = [await world.startMerger(env), await world.startMerger(env)];
  // Warm up each merger, because it fetches the token keys on its first request and gives up quickly if they are slow
  // to arrive.
  for (const { url } of mergers) {
    await waitFor('a first answer of each', async () => {
      await master.client.requestPillar({ minionId: 'web-0', pillarenv: 'auto' });
      return /_requests_total\{code="ok"[^}]*\} [1-9]/u.test(await (await fetch(`${url}/metrics`)).text());
    });
  }

  // A slow request is never taken over while its merger is alive.
  await world.kms.kill('SIGSTOP');
  const slow = master.client.requestPillar({ minionId: 'web-1', pillarenv: 'auto' });
  await delay(1.5 * CLAIM_IDLE_MS);
  await world.kms.kill('SIGCONT');
  assert.deepEqual(toPillarOrCode(await slow), { role: 'any', me: 'web-1', password: 'secret of web-1' });
  for (const { logFile } of mergers) assert.doesNotMatch(await readFile(logFile, 'utf8'), /taken over/u);

  const ids = new Set<string>();
  const counts = { ok: 0, error: 0, none: 0 };
  let sent = 0;
  const sendRequest = async (index: number): Promise<void> => {
    const minionId = `web-${index % MINIONS}`;
    // Alternate between plain and sealed requests, so that both kinds are taken over.
    const reply = await (index % 2 === 0 ? master.client : master.sealed)
      .requestPillar({ minionId, pillarenv: 'auto' })
      .catch((error) => void console.log(String(error)));
    if (reply === undefined) {
      counts.none += 1;
      return;
    }
    assert.equal(ids.has(reply.id), false, 'an id was answered twice');
    ids.add(reply.id);
    if (reply.ok)
      assert.deepEqual(toPillarOrCode(reply), {
        role: 'any',
        me: minionId,
        password: `secret of ${minionId}`,
      });
    counts[reply.ok ? 'ok' : 'error'] += 1;
  };
  const key = bridgeRequestKey('salt-1');
  // No request can finish without the KMS, and one merger cannot hold them all.
  const killWhileHolding = async (): Promise<void> => {
    await world.kms.kill('SIGSTOP');
    await waitFor('the mergers to hold all requests', async () => {
      const [pendingCount] = (await world.admin.xpending(key, BRIDGE_CONSUMER_GROUP)) as [number];
      return pendingCount === CONCURRENCY - 1;
    });
    await mergers[0]?.kill('SIGKILL');
    await world.kms.kill('SIGCONT');
  };
  const worker = async (): Promise<void> => {
    while (sent < REQUESTS) {
      sent += 1;
      if (sent === REQUESTS / 2) await killWhileHolding();
      await sendRequest(sent);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, worker));

  assert.equal(counts.ok + counts.error + counts.none, REQUESTS);
  // The ttl is long enough to take over the dead merger's requests.
  assert.deepEqual(counts, { ok: REQUESTS, error: 0, none: 0 });
  const log = await readFile(String(mergers[1]?.logFile), 'utf8');
  assert.match(log, /request taken over/u, 'the dead one held nothing');
  await waitFor('nothing to be left', async () => (await world.admin.xlen(key)) === 0);
  const [pending] = (await world.admin.xpending(key, BRIDGE_CONSUMER_GROUP)) as [number];
  assert.equal(pending, 0);
  // No stray replies remain in Redis.
  const leftovers = await world.admin.keys('colonnade:bridge:rep:*');
  assert.deepEqual(leftovers, []);
});
