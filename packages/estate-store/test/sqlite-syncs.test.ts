import assert from 'node:assert/strict';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import type { WriterJob } from '../src/sqlite/protocol.ts';
import { openWriter } from '../src/sqlite/writer.ts';

const FULL = 2;

test('a commit is synced unless it only drops outbox rows', async (t) => {
  await using dir = await tempDir('syncs');
  const writer = openWriter({
    path: path.join(dir.path, 'estate.sqlite'),
    busyTimeoutMs: 1000,
    newIncarnation: false,
    maxBytes: undefined,
    changeTicksKept: 10,
  });
  const synced: boolean[] = [];
  const { exec } = DatabaseSync.prototype;
  t.mock.method(DatabaseSync.prototype, 'exec', function (this: DatabaseSync, sql: string) {
    if (sql === 'COMMIT') synced.push(this.prepare('PRAGMA synchronous').get()?.synchronous === FULL);
    exec.call(this, sql);
  });
  const lease: WriterJob = { kind: 'acquireLease', ask: { name: 'relay', holder: 'a', ttlMs: 1000 } };
  const drop: WriterJob = { kind: 'dropOutbox', ask: { tick: 1, index: 0, lease: 'relay', fence: 1 } };
  for (const jobs of [[lease], [drop], [lease, drop], [drop], [lease]])
    await writer.commitGroup(jobs.map((job, id) => ({ id, job })));
  writer.close();
  assert.deepEqual(synced, [true, false, true, false, true]);
});
