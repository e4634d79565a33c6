import assert from 'node:assert/strict';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import { tempDir } from '../../../../test/support/temp.ts';
import { openRunStore } from './run-store.ts';
import { MIGRATIONS } from './schema.ts';

/** The first version that others have files of. */
const RELEASED = 6;
const AT = '2026-01-31T12:00:00.000Z';

test('a file of the first released version opens with all that is in it', async () => {
  await using dir = await tempDir('schema');
  const file = path.join(dir.path, 'hooks.sqlite');
  {
    using old = new DatabaseSync(file);
    for (const sql of MIGRATIONS.slice(0, RELEASED)) old.exec(sql);
    old.exec(`PRAGMA user_version = ${RELEASED}`);
    old.exec(`INSERT INTO runs VALUES ('r', 'pillar-changed', '/pillars/1', 1, 2, 'error', NULL)`);
    const result = {
      hook: '10',
      status: 'error',
      reason: 'exit code 1',
      durationMs: 3,
      stdout: '',
      stderr: 'no',
    };
    old
      .prepare(`INSERT INTO results (run, hook, position, result) VALUES ('r', '10', 0, ?)`)
      .run(JSON.stringify(result));
    const record = { id: AT, endedAt: AT, status: 'finished', updated: ['east/a'], failed: [] };
    old.prepare('INSERT INTO generations VALUES (?, ?)').run(AT, JSON.stringify(record));
    old.exec(`INSERT INTO policies VALUES ('east/a', 'digest')`);
  }
  openRunStore(file)[Symbol.dispose]();
  using store = openRunStore(file);
  using raw = new DatabaseSync(file);
  assert.equal(raw.prepare('PRAGMA user_version').get()?.user_version, RELEASED, 'the release opens it');
  const [run] = store.history(1);
  assert.deepEqual([run?.id, run?.status, run?.notRun], ['r', 'error', []]);
  assert.equal(run?.results[0]?.reason, 'exit code 1');
  assert.deepEqual(store.generations.find(AT)?.updated, ['east/a']);
  assert.deepEqual([...store.generations.digests()], [['east/a', 'digest']]);
});
