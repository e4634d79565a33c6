import assert from 'node:assert/strict';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { openSqliteStore } from '../src/index.ts';
import { openSqliteSource } from '../src/sqlite/archive.ts';

test('copies a file that predates subscriptions without modifying it', async () => {
  await using dir = await tempDir('added');
  const file = path.join(dir.path, 'estate.sqlite');
  await (await openSqliteStore({ path: file }))[Symbol.asyncDispose]();
  using db = new DatabaseSync(file);
  db.exec(`ALTER TABLE services DROP COLUMN subscription; DROP TABLE former; DROP TABLE notes; DROP TABLE schemas;
    INSERT INTO services (id, types, enrolment_ids, tick) VALUES ('shop', '[]', '[]', 1)`);
  await using source = await openSqliteSource(file);
  const pages = await Array.fromAsync(source.readRows('services'));
  assert.deepEqual(pages.flat(), [{ id: 'shop', types: [], enrolmentIds: [], tick: 1 }]);
  assert.deepEqual(await Array.fromAsync(source.readRows('former')), []);
});
