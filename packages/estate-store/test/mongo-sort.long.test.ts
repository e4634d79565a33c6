import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openMongoStore } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';
import { generateDatabaseName, skipWithoutMongod } from '@colonnade/test-support/mongo';
import { startReplicaSet } from '@colonnade/test-support/replica-set';
import { MongoClient } from 'mongodb';

const skip = await skipWithoutMongod();
const TIMEOUT_MS = 60_000;

test("a page of pillars can exceed MongoDB's limit for sorting in memory", { skip }, async () => {
  await using replicaSet = await startReplicaSet({ members: 1 });
  await using client = new MongoClient(replicaSet.url);
  // MongoDB 5.0 sorts on disk only when asked to, and the largest page exceeds its 100 MiB limit for sorting in memory.
  const limits = { allowDiskUseByDefault: false, internalQueryMaxBlockingSortMemoryUsageBytes: 200_000 };
  await client.db('admin').command({ setParameter: 1, ...limits });
  const timeouts = { selectTimeoutMs: TIMEOUT_MS, writeTimeoutMs: TIMEOUT_MS };
  await using store = await openMongoStore({
    url: replicaSet.url,
    database: generateDatabaseName(),
    ...timeouts,
  });
  const pids = [...'abcdefgh'];
  await store.write(h.batch(pids.map((pid) => h.createPillar(pid, { value: 'x'.repeat(50_000) }))));
  const page = { after: undefined, limit: 10 };
  const searched = await store.searchPillars({ tgtTypes: ['root'], pillarenvs: ['base'] }, page);
  const listed = await store.listPillars({ tgtTypes: ['root'] }, page);
  assert.deepEqual(
    [searched, listed].map(({ rows }) => rows.map(({ pid }) => pid)),
    [pids, pids],
  );
});
