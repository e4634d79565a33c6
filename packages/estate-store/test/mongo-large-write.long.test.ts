import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { openMongoStore } from '@colonnade/estate-store';
import { skipWithoutMongod } from '@colonnade/test-support/mongo';
import { startReplicaSet } from '@colonnade/test-support/replica-set';
import { SCHEMA_VERSION } from '../src/migrations/mongo.ts';
import { openConnection } from '../src/mongo/connection.ts';
import { createWriteQueue, type WriteJob } from '../src/mongo/write-queue.ts';

test('reports a write that is too large or too slow for MongoDB as too large, and other writes continue', {
  skip: await skipWithoutMongod(),
}, async () => {
  await using replicaSet = await startReplicaSet({ members: 1 });
  const options = { url: replicaSet.url, database: 'large', operationTimeoutMs: 60_000 };
  const migrations: number[] = [];
  await using store = await openMongoStore({ ...options, onMigrate: (schema) => migrations.push(schema) });
  assert.deepEqual(migrations, [SCHEMA_VERSION]);
  await using connection = openConnection(options);
  await using disposables = new AsyncDisposableStack();
  const queue = createWriteQueue(connection, { changeTicksKept: 10, writeTimeoutMs: 60_000 });
  disposables.defer(queue.close);
  const table = await connection.db.createCollection('bulk');
  const refusal = { code: 'too_large', message: /in smaller parts/u };

  const text = randomBytes(128 * 1024).toString('hex');
  const fillCache: WriteJob<void> = async ({ queryOptions }) => {
    for (let i = 0; i < 2048; i++) await table.insertOne({ text }, queryOptions);
  };
  await assert.rejects(queue.run(fillCache, { long: true }), refusal);
  assert.equal(await table.countDocuments(), 0);
  await store.ping();

  await connection.db.admin().command({ setParameter: 1, transactionLifetimeLimitSeconds: 1 });
  const neverEnd: WriteJob<void> = async ({ queryOptions }) => {
    for (;;) await table.findOne({}, queryOptions);
  };
  await assert.rejects(queue.run(neverEnd, { long: true }), refusal);
});
