import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { BRIDGE_CONSUMER_GROUP, bridgeRequestKey, LIMITS, masterRedisUser } from '@colonnade/contracts';
import type { ServiceProcess } from '@colonnade/embedded';
import { waitFor } from '@colonnade/test-support/wait-for';
import { Redis } from 'ioredis';
import { type MergerTestWorld, rootTarget, startWorld, type TestMaster, toPillarOrCode } from './support.ts';

/** These tests bypass the bridge's function, using only a master's Redis password. */
const HOSTILE = 'salt-hostile';
const KEY = bridgeRequestKey(HOSTILE);
let world: MergerTestWorld;
let goodMaster: TestMaster;
let merger: ServiceProcess;

before(async () => {
  world = await startWorld();
  goodMaster = await world.addMaster('salt-1');
  await world.addMaster(HOSTILE);
  await world.addMinion('salt-1', 'web-1');
  await world.addPillar(rootTarget, 'role', 'any');
  merger = await world.startMerger();
  await waitFor('both streams', async () => (await world.admin.exists(KEY)) === 1);
  await assertGoodIsServed();
});
after(() => world[Symbol.asyncDispose]());

async function assertGoodIsServed(): Promise<void> {
  await waitFor('an answer', async () => {
    const reply = await goodMaster.client
      .requestPillar({ minionId: 'web-1', pillarenv: 'auto' })
      .catch(() => undefined);
    return reply !== undefined && (toPillarOrCode(reply) as { role?: string }).role === 'any';
  });
}

function connectHostile(): Redis {
  const { host, port } = world.redis;
  const redis = new Redis({
    host,
    port,
    username: masterRedisUser(HOSTILE),
    password: world.masterPassword,
    enableReadyCheck: false,
    disableClientInfo: true,
    protocol: 2,
    maxRetriesPerRequest: 0,
    retryStrategy: () => null,
  });
  redis.on('error', () => {});
  return redis;
}

async function asHostile<T>(act: (redis: Redis) => Promise<T>): Promise<T> {
  const redis = connectHostile();
  try {
    return await act(redis);
  } finally {
    redis.disconnect();
  }
}

async function readMetric(name: string, kind: string): Promise<number> {
  const text = await (await fetch(`${merger.url}/metrics`)).text();
  const row = text.split('\n').find((line) => line.startsWith(`${name}{`) && line.includes(`kind="${kind}"`));
  return Number(row?.split(' ')[1] ?? 0);
}

const isEmpty = async () => (await world.admin.xlen(KEY)) === 0;

test('Redis limits an argument to the size of the largest reply, and a command to the size of all buffers', async () => {
  const tooLong = Buffer.alloc(LIMITS.redisBulkBytes + 1);
  await assert.rejects(asHostile((redis) => redis.xadd(KEY, '*', 'data', tooLong)));
  const maxSizeValue = Buffer.alloc(LIMITS.redisBulkBytes);
  const times = Math.ceil(LIMITS.redisClientsBytes / LIMITS.redisBulkBytes) + 2;
  const fields = Array.from({ length: times }, () => ['data', maxSizeValue]).flat();
  await assert.rejects(asHostile((redis) => redis.xadd(KEY, '*', ...fields)));
  assert.ok(await isEmpty());
});

test('huge entries that Redis accepts are read a few at a time, refused and discarded', async () => {
  const huge = Buffer.alloc(LIMITS.bridgeReplyBytes);
  await asHostile(async (redis) => {
    for (let i = 0; i < 6; i++) await redis.xadd(KEY, '*', 'data', huge);
  });
  await waitFor('them to be gone', isEmpty);
  await assertGoodIsServed();
});

test('a flood is trimmed to the limit, counted, and audited once', async () => {
  await merger.kill('SIGSTOP');
  const flood = LIMITS.bridgeQueueLength + 3000;
  await asHostile(async (redis) => {
    const line = redis.pipeline();
    for (let i = 0; i < flood; i++) line.xadd(KEY, '*', 'data', 'x');
    await line.exec();
  });
  await merger.kill('SIGCONT');
  await waitFor(
    'entries to be dropped',
    async () => (await readMetric('colonnade_merger_dropped_total', 'too_long')) > 0,
  );
  await assertGoodIsServed();
  await waitFor('it to be gone', isEmpty, { limitMs: 20_000 });
  await waitFor('its record', async () => (await readFloodRecords()).length > 0);
  assert.equal((await readFloodRecords()).length, 1);
});

async function readFloodRecords() {
  const records = await world.readAuditRecords();
  return records.filter(
    (record) =>
      record.user.username === `master:${HOSTILE}` && record.responseStatus?.reason === 'overloaded',
  );
}

for (const id of ['18446744073709551615-18446744073709551615', '18446744073709551615-5', '9999999999999-0']) {
  test(`a stream is recreated after an entry ${id}`, async () => {
    await asHostile((redis) => redis.xadd(KEY, id, 'data', 'x'));
    await waitFor('a new entry to be of this time', async () => {
      const next = await asHostile((redis) => redis.xadd(KEY, '*', 'data', 'x')).catch(() => undefined);
      return next !== undefined && Math.abs(Number(String(next).split('-')[0]) - Date.now()) < 60_000;
    });
    await waitFor('it to be answered', isEmpty);
    await assertGoodIsServed();
  });
}

test("a key of the wrong type under a stream's name is removed, and the other streams are still read", async () => {
  await world.admin.pipeline().del(KEY).set(KEY, 'x').exec();
  await waitFor('a stream', async () => (await world.admin.type(KEY)) === 'stream');
  const groups = (await world.admin.xinfo('GROUPS', KEY)) as unknown[][];
  assert.equal(groups[0]?.[1], BRIDGE_CONSUMER_GROUP);
  await assertGoodIsServed();
  await waitFor(
    'the count',
    async () => (await readMetric('colonnade_merger_stream_faults_total', 'foreign_type')) === 1,
  );
});
