import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';

test('a long loop of reads lets other requests run', async (t) => {
  await using dir = await tempDir('yield');
  await using store = await openSqliteStore({ path: path.join(dir.path, 'estate.sqlite') });
  await using view = await store.openView();
  let nowMs = performance.now();
  t.mock.method(performance, 'now', () => nowMs);
  for (const [name, reader] of Object.entries({ store, view })) {
    const otherRequest = t.mock.fn();
    setImmediate(otherRequest);
    for (let read = 0; read < 20; read += 1) {
      await reader.pickMinionKeys({});
      nowMs += 1;
    }
    assert.equal(otherRequest.mock.callCount(), 1, name);
  }
});
