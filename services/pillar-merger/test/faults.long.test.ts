import assert from 'node:assert/strict';
import { readFile, rename } from 'node:fs/promises';
import { after, before, test } from 'node:test';
import {
  BRIDGE_ALIVE_KEY,
  BRIDGE_CONSUMER_GROUP,
  bridgeReplyKey,
  bridgeRequestKey,
  LIMITS,
} from '@colonnade/contracts';
import type { ServiceProcess } from '@colonnade/embedded';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type MergerTestWorld, rootTarget, startWorld, type TestMaster, toPillarOrCode } from './support.ts';

let world: MergerTestWorld;
let master: TestMaster;
let merger: ServiceProcess;

before(async () => {
  world = await startWorld();
  master = await world.addMaster('salt-1');
  await world.addMinion('salt-1', 'web-1');
  await world.addSecret(rootTarget, 'password', 'sesame');
  // An owner then counts as dead after six seconds, which is longer than any stall.
  merger = await world.startMerger({ MERGER_CLAIM_IDLE_MS: '3000' });
  await waitFor('an answer', isServing);
});
after(() => world[Symbol.asyncDispose]());

/** Returns the whole pillar or an error code. */
async function fetchOutcome(ttlMs = 2000): Promise<unknown> {
  const reply = await master.client.requestPillar({ minionId: 'web-1', pillarenv: 'auto', ttlMs });
  return toPillarOrCode(reply);
}

async function isServing(): Promise<boolean> {
  return (
    ((await fetchOutcome().catch(() => undefined)) as { password?: string } | undefined)?.password ===
    'sesame'
  );
}

/** Asks until the given error code arrives, and checks that no reply is a partial pillar. */
async function waitForErrorCode(code: string): Promise<void> {
  await waitFor(code, async () => {
    const outcome = await fetchOutcome();
    assert.ok(
      typeof outcome === 'string' || (outcome as { password?: string }).password === 'sesame',
      'a partial pillar',
    );
    return outcome === code;
  });
}

async function fetchReadiness(): Promise<{
  ok: boolean;
  checks: { name: string; ok: boolean; reason?: string }[];
}> {
  return (await (await fetch(`${merger.url}/readyz`)).json()) as never;
}

test('requests get kms_unavailable while the KMS is down, and succeed once it is back', async () => {
  await world.kms.kill('SIGKILL');
  await waitForErrorCode('kms_unavailable');
  await world.kms.restart();
  await waitFor('an answer', isServing);
});

test('a request gets an error before its deadline if the KMS hangs', async () => {
  await world.kms.kill('SIGSTOP');
  try {
    // Retry, because the merger leaves only milliseconds for this reply, and Redis drops it if it is late.
    await waitFor('the error', async () => (await fetchOutcome(600)) === 'kms_unavailable');
  } finally {
    await world.kms.kill('SIGCONT');
  }
  await waitFor('an answer', isServing);
});

test('the merger recovers after Redis restarts empty', async () => {
  await world.redis.restart();
  await waitFor('the alive key', async () => (await world.admin.exists(BRIDGE_ALIVE_KEY)) === 1);
  await world.createRedisUser('salt-1');
  await waitFor('an answer', isServing);
});

test('requests get unavailable rather than silence if Redis restarts while the store is down', async () => {
  const movedPath = `${world.storePath}.away`;
  await rename(world.storePath, movedPath);
  await waitForErrorCode('unavailable');
  await world.redis.restart();
  await waitFor('the alive key', async () => (await world.admin.exists(BRIDGE_ALIVE_KEY)) === 1);
  await world.createRedisUser('salt-1');
  await waitFor('the answer', async () => (await fetchOutcome().catch(() => undefined)) === 'unavailable');
  await rename(movedPath, world.storePath);
  await waitFor('an answer', isServing);
});

test('readiness fails and names the cause if NATS or Redis hangs with its connection open', async () => {
  for (const [name, server] of [
    ['nats', world.bus.nats],
    ['bridge', world.redis],
  ] as const) {
    await server.kill('SIGSTOP');
    try {
      await waitFor(`readiness to name ${name}`, async () => {
        const { checks } = await fetchReadiness();
        const failed = checks.filter((check) => !check.ok && check.name !== 'merge');
        return failed.length === 1 && failed[0]?.name === name;
      });
    } finally {
      await server.kill('SIGCONT');
    }
    await waitFor('to be ready', async () => (await fetchReadiness()).ok);
  }
  await waitFor('an answer', isServing);
});

test('a merger may start before its Redis', async () => {
  await world.redis.kill('SIGKILL');
  const early = await world.startMerger();
  assert.equal((await fetch(`${early.url}/readyz`)).status, 503);
  await waitFor('a second look for masters', async () =>
    /estate_read_seconds_count\S* (?:[2-9]|\d\d)/u.test(await (await fetch(`${early.url}/metrics`)).text()),
  );
  await world.redis.restart();
  await waitFor('it to be ready', async () => (await fetch(`${early.url}/readyz`)).ok);
  await world.createRedisUser('salt-1');
  await waitFor('an answer', isServing);
  await early.kill('SIGTERM');
  assert.doesNotMatch(await readFile(early.logFile, 'utf8'), /a job failed/u);
});

test('the merger recovers after the functions and groups are deleted', async () => {
  await world.admin.call('FUNCTION', 'FLUSH');
  await world.admin.del(bridgeRequestKey('salt-1'));
  await waitFor('an answer', isServing);
});

test('the merger refuses a Redis with any unsafe setting until it is corrected', async () => {
  const badSettings = [
    ['save', '3600 1', ''],
    ['appendonly', 'yes', 'no'],
    ['maxmemory-policy', 'allkeys-lru', 'noeviction'],
    ['repl-diskless-sync', 'no', 'yes'],
    ['crash-log-enabled', 'yes', 'no'],
    ['crash-memcheck-enabled', 'yes', 'no'],
    ['slowlog-log-slower-than', '10000', '-1'],
  ] as const;
  for (const [name, value, validValue] of badSettings) {
    await world.admin.config('SET', name, value);
    // A new connection is checked before it is used.
    await world.admin.call('CLIENT', 'KILL', 'USER', 'pillar-merger');
    await waitFor(`${name} to be refused`, async () => {
      const { checks } = await fetchReadiness();
      return checks.some((check) => !check.ok && check.reason?.includes(name));
    });
    await world.admin.config('SET', name, validValue);
    await waitFor('to be ready', async () => (await fetchReadiness()).ok);
  }
  await waitFor('an answer', isServing);
});

test('requests get unavailable while the store is down, and succeed once it is back', async () => {
  const movedPath = `${world.storePath}.away`;
  await rename(world.storePath, movedPath);
  await waitForErrorCode('unavailable');
  assert.equal((await fetchReadiness()).ok, false);
  await rename(movedPath, world.storePath);
  await waitFor('an answer', isServing);
});

test('while the bus is down, no secret is decrypted and no denial goes unaudited', async () => {
  await world.bus.nats.kill('SIGKILL');
  await waitForErrorCode('kms_unavailable');
  const refused = await master.client.requestPillar({ minionId: 'web-1', pillarenv: 'staging' });
  assert.equal(toPillarOrCode(refused), 'unavailable');
  await world.bus.nats.restart();
  await waitFor('an answer', isServing);
});

test('a third delivery gets internal once the last owner is dead, but a second delivery is answered', async () => {
  await world.addMaster('salt-2');
  const key = bridgeRequestKey('salt-2');
  await waitFor('its stream', async () => (await world.admin.exists(key)) === 1);
  // The frozen merger reads nothing while two others take the entries and die.
  await merger.kill('SIGSTOP');
  const text = JSON.stringify({
    v: 1,
    event: 'master_get_pillar_data',
    master: 'salt-2',
    minion_id: 'x',
    pillarenv: 'auto',
    token: 'x',
    ttl_ms: 10_000,
  });
  // The frozen merger's blocking read is still pending and will take one more entry, so use that read up first.
  await waitFor('its read to end', async () => {
    await world.admin.xadd(key, '*', 'data', 'x');
    const entries = await world.admin.xreadgroup(
      'GROUP',
      BRIDGE_CONSUMER_GROUP,
      'first',
      'COUNT',
      1,
      'STREAMS',
      key,
      '>',
    );
    return entries !== null;
  });
  // An entry's ttl counts from its id, so these two don't expire during the test.
  const aheadMs = Date.now() + 30_000;
  const deliveredTwiceId = String(await world.admin.xadd(key, `${aheadMs}-0`, 'data', text));
  const deliveredOnceId = String(await world.admin.xadd(key, `${aheadMs}-1`, 'data', text));
  await world.admin.xreadgroup('GROUP', BRIDGE_CONSUMER_GROUP, 'first', 'COUNT', 10, 'STREAMS', key, '>');
  await world.admin.xclaim(key, BRIDGE_CONSUMER_GROUP, 'second', 0, deliveredTwiceId);
  await merger.kill('SIGCONT');
  const readReplyCode = async (id: string) => {
    const popped = await world.admin.blpop(bridgeReplyKey('salt-2', id), 20);
    return (JSON.parse(String(popped?.[1])) as { error: { code: string } }).error.code;
  };
  // Keep the owner active by reading past the entry. Reading from 0 would redeliver the entry and reset its idle time.
  const keepOwnerAlive = () =>
    world.admin.xreadgroup('GROUP', BRIDGE_CONSUMER_GROUP, 'second', 'STREAMS', key, deliveredTwiceId);
  await waitFor('the first reply', async () => {
    await keepOwnerAlive();
    return await world.admin.exists(bridgeReplyKey('salt-2', deliveredOnceId));
  });
  assert.equal(await readReplyCode(deliveredOnceId), 'unauthorized');
  // The owner is still active and may just be stalled, so its entry is not abandoned.
  const seenMs = Date.now();
  await waitFor('the entry to be long overdue', async () => {
    await keepOwnerAlive();
    const [row] = (await world.admin.xpending(
      key,
      BRIDGE_CONSUMER_GROUP,
      deliveredTwiceId,
      deliveredTwiceId,
      1,
    )) as [unknown[]];
    assert.equal(row?.[1], 'second');
    return Date.now() - seenMs > 3000;
  });
  assert.equal(await readReplyCode(deliveredTwiceId), 'internal');
  await waitFor('nothing to be left', async () => (await world.admin.xlen(key)) === 0);
});

test('a stopping merger answers its requests and removes its consumer, and masters learn that no merger is left', async () => {
  await world.kms.kill('SIGSTOP');
  const pendingOutcome = fetchOutcome(LIMITS.bridgeTtlMaxMs);
  const key = bridgeRequestKey('salt-1');
  await waitFor(
    'it to be taken',
    async () => ((await world.admin.xpending(key, BRIDGE_CONSUMER_GROUP)) as [number])[0] === 1,
  );
  const stopped = merger.kill('SIGTERM');
  await waitFor('it to be stopping', async () =>
    (await readFile(merger.logFile, 'utf8')).includes('"msg":"stopping"'),
  );
  await world.kms.kill('SIGCONT');
  assert.deepEqual(await pendingOutcome, { password: 'sesame' });
  await stopped;
  assert.deepEqual(await world.admin.xinfo('CONSUMERS', key, BRIDGE_CONSUMER_GROUP), []);
  await waitFor('the alive key to expire', async () => (await world.admin.exists(BRIDGE_ALIVE_KEY)) === 0);
  await assert.rejects(fetchOutcome(), { code: 'unavailable' });
});
