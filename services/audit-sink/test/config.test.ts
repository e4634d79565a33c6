import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readAuditSinkConfig } from '../src/index.ts';

const validEnv = { AUDIT_LOG_PATH: '-', NATS_NKEY_SEED: 'x' };

test("the webhook's defaults match kube-apiserver's", () => {
  const config = readAuditSinkConfig(validEnv);
  assert.deepEqual(
    {
      size: config.webhookBatchMaxSize,
      wait: config.webhookBatchMaxWaitMs,
      qps: config.webhookThrottleQps,
      burst: config.webhookThrottleBurst,
      backoff: config.webhookInitialBackoffMs,
      truncate: config.webhookTruncate,
      event: config.webhookMaxEventBytes,
      batch: config.webhookMaxBatchBytes,
      age: config.logMaxAgeDays,
      backups: config.logMaxBackups,
      megabytes: config.logMaxSizeMb,
    },
    {
      size: 400,
      wait: 30_000,
      qps: 10,
      burst: 15,
      backoff: 10_000,
      truncate: false,
      event: 100 * 1024,
      batch: 10 * 1024 * 1024,
      age: 366,
      backups: 100,
      megabytes: 100,
    },
  );
});

for (const [name, overrides, message] of [
  ['no path', { AUDIT_LOG_PATH: '' }, /AUDIT_LOG_PATH/u],
  ['a size of nothing', { AUDIT_LOG_MAXSIZE: '0' }, /AUDIT_LOG_MAXSIZE/u],
  ['another format', { AUDIT_LOG_FORMAT: 'xml' }, /AUDIT_LOG_FORMAT/u],
  ['a rate of nothing', { AUDIT_WEBHOOK_BATCH_THROTTLE_QPS: '0' }, /THROTTLE_QPS/u],
  [
    'a batch smaller than an event',
    { AUDIT_WEBHOOK_TRUNCATE_MAX_BATCH_SIZE: '2048' },
    /at least AUDIT_WEBHOOK/u,
  ],
  ['an endpoint that lets nobody in', { INGEST_PORT: '0' }, /INGEST_CLIENT_CA_FILE and INGEST_TOKEN/u],
] as const) {
  test(`${name} is refused`, () => {
    assert.throws(
      () => readAuditSinkConfig({ ...validEnv, ...overrides }),
      (error: Error & { code?: string }) => {
        assert.equal(error.code, 'misconfigured');
        assert.match(error.message, message);
        return true;
      },
    );
  });
}

test("records outlive their file by default, but not an operator's limit on the number of files", () => {
  const read = (env: Record<string, string>) => {
    const { keepsRecords, logKeptMaxSizeMb } = readAuditSinkConfig({ ...validEnv, ...env });
    return keepsRecords && logKeptMaxSizeMb;
  };
  assert.equal(read({}), 2048);
  assert.equal(read({ AUDIT_LOG_MAXAGE: '30', AUDIT_LOG_MAXBACKUP: '' }), 2048);
  assert.equal(read({ AUDIT_LOG_MAXSIZE: '10' }), 2048);
  assert.equal(read({ AUDIT_LOG_MAXBACKUP: '100' }), false);
  assert.equal(read({ AUDIT_LOG_MAXBACKUP: '3', AUDIT_LOG_MAXSIZE: '1', AUDIT_LOG_KEPT_MAXSIZE: '50' }), 50);
  assert.equal(read({ AUDIT_LOG_KEPT_MAXSIZE: '0' }), false);
  assert.equal(read({ AUDIT_LOG_FORMAT: 'legacy' }), false);
});
