import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Redis } from 'ioredis';
import { createConnectionStatus } from '../connection-status.ts';
import { checkRedis } from './check-redis.ts';
import { fromRedisError } from './redis.ts';

const VALID_SETTINGS = {
  save: '',
  appendonly: 'no',
  'maxmemory-policy': 'noeviction',
  'repl-diskless-sync': 'yes',
  'crash-log-enabled': 'no',
  'crash-memcheck-enabled': 'no',
  'slowlog-log-slower-than': '-1',
};

/** Mimics a server, which reports only the settings that it knows. */
function createFakeRedis(settings: Readonly<Record<string, string>>, mode = 'redis_mode:standalone'): Redis {
  return {
    info: async () => `redis_version:7.2.4\r\n${mode}\r\n`,
    function: async () => [],
    config: async (_get: 'GET', ...names: string[]) =>
      Object.entries(settings)
        .filter(([name]) => names.includes(name))
        .flat(),
  } as unknown as Redis;
}

const findProblems = async (redis: Redis): Promise<string> =>
  (await checkRedis(redis, { requireSealed: false, shouldProbeCommands: false })).faults.join();

test('a fault counts as lasting only after 15 seconds without a success, whatever its reasons', (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const status = createConnectionStatus(() => {});
  const advanceBy = (ms: number) => {
    nowMs += ms;
    return status.getLastingFailure();
  };
  assert.equal(advanceBy(14_000), undefined);
  status.succeed();
  assert.equal(advanceBy(60_000), undefined);
  status.fail('not connected', () => {});
  assert.equal(advanceBy(14_000), undefined);
  status.fail('refused', () => {});
  assert.equal(advanceBy(1000), 'refused');
  status.succeed();
  assert.equal(advanceBy(0), undefined);
});

test('rejects a Valkey that logs large commands, and accepts a Redis without that log', async () => {
  const log = 'commandlog-request-larger-than';
  assert.equal(await findProblems(createFakeRedis(VALID_SETTINGS)), '');
  assert.equal(await findProblems(createFakeRedis({ ...VALID_SETTINGS, [log]: '-1' })), '');
  assert.equal(
    await findProblems(createFakeRedis({ ...VALID_SETTINGS, [log]: '1048576' })),
    `${log} is "1048576" and must be "-1"`,
  );
});

test('rejects cluster mode, which Redis and Valkey report under different names', async () => {
  for (const mode of ['redis_mode:cluster', 'server_mode:cluster'])
    assert.match(await findProblems(createFakeRedis(VALID_SETTINGS, mode)), /cluster mode/u);
});

test('suggests a separate Redis before it asks to turn off persistence or eviction', async () => {
  for (const overrides of [{ save: '60 1' }, { appendonly: 'yes' }, { 'maxmemory-policy': 'allkeys-lru' }])
    assert.match(
      await findProblems(createFakeRedis({ ...VALID_SETTINGS, ...overrides })),
      /separate Redis.*must be/u,
    );
});

test("explains OpenSSL's alert about a client certificate", () => {
  const alert = new Error('error:0A00045C:SSL routines:ssl3_read_bytes:tlsv13 alert certificate required');
  assert.match(fromRedisError(alert).message, /client certificate.*REDIS_CERT_FILE/u);
});
