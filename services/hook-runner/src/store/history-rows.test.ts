import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { openDatabase } from './database.ts';
import { createHistoryReplicationStore } from './history-rows.ts';

test('rows count as sent even if a full disk keeps them from being marked, and no later row is skipped', async () => {
  await using dir = await tempDir('history-rows');
  using db = openDatabase(path.join(dir.path, 'runs.db'));
  let isFull = false;
  const rows = createHistoryReplicationStore(db, (work) => {
    if (isFull) throw new Error('the disk is full');
    db.transaction(work);
  });
  await rows.track(async function* () {});
  const sent: number[] = [];
  const send = () => rows.sendChanged(10, async (batch) => sent.push(...batch.map(({ id }) => id)));
  const addRun = (id: string) => {
    db.run("INSERT INTO runs (id, event, subject, begun_ms) VALUES (?, 'key-changed', '', 0)", id);
    return rows.watchChanges();
  };

  isFull = true;
  for (const id of ['first', 'second']) {
    const isSent = addRun(id);
    assert.equal(isSent(), false);
    await assert.rejects(send(), /the disk is full/u);
    assert.equal(isSent(), true);
    assert.equal(await send(), false);
  }

  isFull = false;
  for (const id of ['third', 'fourth']) {
    const isSent = addRun(id);
    assert.equal(isSent(), false);
    await send();
    assert.equal(isSent(), true);
  }
  assert.deepEqual(sent, [1, 2, 3, 4]);
  assert.deepEqual(db.all('SELECT * FROM uncopied'), []);
});
