import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { LIMITS } from './limits.ts';

const ENC_OVERHEAD = 1024;
const RECORD_OVERHEAD = 64 * 1024;

/** The size of an encrypted value: its ciphertext and tag in base64, plus the other fields of `$enc`. */
const sealedBytes = Math.ceil((LIMITS.valueBytes + 16) / 3) * 4 + ENC_OVERHEAD;

test('a value, plain or encrypted, fits in a request body', () => {
  assert.ok(sealedBytes + RECORD_OVERHEAD <= LIMITS.httpBodyBytes);
});

test('an audit record with request and response bodies fits in one NATS message', () => {
  assert.ok(2 * LIMITS.httpBodyBytes + RECORD_OVERHEAD <= LIMITS.natsPayloadBytes);
});

test('a base64-encoded dead letter and an ingested event each fit in one NATS message', () => {
  assert.ok(Math.ceil(LIMITS.auditDeadPayloadBytes / 3) * 4 + RECORD_OVERHEAD <= LIMITS.natsPayloadBytes);
  assert.ok(LIMITS.auditIngestEventBytes + ENC_OVERHEAD <= LIMITS.natsPayloadBytes);
});

test("a service event's data fits in a hook variable, and its dead letter keeps no more than that", () => {
  assert.ok(LIMITS.serviceEventBytes <= LIMITS.hookParameterBytes);
  assert.ok(LIMITS.serviceEventDeadBytes <= LIMITS.serviceEventBytes);
});

test('one encrypted value fits in a KMS batch, and a batch fits in one NATS message', () => {
  assert.ok(sealedBytes + ENC_OVERHEAD <= LIMITS.kmsBatchBytes);
  assert.ok(LIMITS.kmsBatchBytes + RECORD_OVERHEAD <= LIMITS.natsPayloadBytes);
});

test('any value fits in a move or restore batch, and such a batch fits in a KMS batch', () => {
  assert.ok(LIMITS.valueBytes <= LIMITS.batchBytes);
  assert.ok(LIMITS.batchPillars <= LIMITS.kmsBatchItems);
  assert.ok(LIMITS.batchBytes < LIMITS.kmsBatchBytes);
});

test('the deepest value can be nested a few levels inside a message', () => {
  assert.ok(LIMITS.valueDepth + 8 <= LIMITS.messageDepth);
});

test('the longest pillarenv and a token fit in one bridge request', () => {
  assert.ok(LIMITS.pillarenvBytes * 2 + 4096 <= LIMITS.bridgeRequestBytes);
});

test('a reply with its envelope fits in one Redis argument, which fits in the query buffer', () => {
  const MIB = 1024 * 1024;
  assert.ok(LIMITS.bridgeReplyBytes <= LIMITS.redisBulkBytes);
  assert.ok(LIMITS.redisBulkBytes - LIMITS.bridgeReplyBytes <= MIB, 'no more room than needed');
  assert.ok(LIMITS.redisBulkBytes + 64 * 1024 <= LIMITS.redisQueryBufferBytes);
  assert.ok(LIMITS.redisQueryBufferBytes - LIMITS.redisBulkBytes <= MIB, 'no more room than needed');
  assert.ok(
    8 * LIMITS.redisQueryBufferBytes <= LIMITS.redisClientsBytes,
    'several large replies on their way',
  );
});

test('a full queue of the longest requests stays within the memory limit', () => {
  // Each node of a Redis stream holds at least one entry, and may take up 25% more memory than the entry.
  const entryBytes = Math.ceil((LIMITS.bridgeRequestBytes + 256) * 1.25);
  assert.ok(LIMITS.bridgeQueueLength * entryBytes <= LIMITS.bridgeQueueBytes);
});

test('the Redis configuration matches these limits', async () => {
  const text = await readFile(new URL('../../../infra/redis/redis.conf', import.meta.url), 'utf8');
  assert.match(text, new RegExp(`^proto-max-bulk-len ${LIMITS.redisBulkBytes}$`, 'mu'));
  assert.match(text, new RegExp(`^client-query-buffer-limit ${LIMITS.redisQueryBufferBytes}$`, 'mu'));
  assert.match(text, new RegExp(`^maxmemory-clients ${LIMITS.redisClientsBytes}$`, 'mu'));
});

test('the largest compiled pillar, or a full batch of smaller ones, fits in one NATS message', () => {
  assert.ok(LIMITS.compileBytes <= LIMITS.compilePillarBytes);
  assert.ok(LIMITS.compilePillarBytes + 2 * RECORD_OVERHEAD <= LIMITS.natsPayloadBytes);
});
