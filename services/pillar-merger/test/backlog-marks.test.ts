import assert from 'node:assert/strict';
import { after, before, beforeEach, test } from 'node:test';
import { buildMergerAclRules, BRIDGE_UNREPORTED_KEY as KEY } from '@colonnade/contracts';
import type { RedisServer } from '@colonnade/embedded/servers';
import { startTestRedis } from '@colonnade/test-support/servers';
import { Redis } from 'ioredis';
import { createBacklogMarks } from '../src/bridge/backlog-marks.ts';

let server: RedisServer;
let redis: Redis;

before(async () => {
  server = await startTestRedis({ aclUsers: [`user merger ${buildMergerAclRules('pw').join(' ')}`] });
  redis = new Redis({ host: server.host, port: server.port, username: 'merger', password: 'pw' });
});
beforeEach(() => redis.del(KEY));
after(async () => {
  redis.disconnect();
  await server[Symbol.asyncDispose]();
});

test('Redis may have lost a mark at any time before a merger first looks', async () => {
  const marks = createBacklogMarks(redis, 'a');
  const beforeMs = performance.now();
  const loss = await marks.findLoss();
  assert.ok(loss !== undefined && loss.atMs >= beforeMs);
  await loss.forget();
  assert.equal(await createBacklogMarks(redis, 'b').findLoss(), undefined);
});

test('Redis keeps the highest count of stored reports, which is no mark', async () => {
  const marks = createBacklogMarks(redis, 'a');
  await (await marks.findLoss())?.forget();
  for (const count of [9, 10, 8]) await marks.noteStoredCount(count);
  assert.equal(await createBacklogMarks(redis, 'b').readStoredCount(), 10);
  await redis.hdel(KEY, ...(await redis.hkeys(KEY)).filter((field) => field.startsWith('server:')));
  await (await marks.findLoss())?.forget();
  await marks.noteStoredCount(9);
  assert.equal(await marks.readStoredCount(), 10);
  await marks.noteStoredCount(11);
  assert.equal((await redis.hkeys(KEY)).length, 2);
});
