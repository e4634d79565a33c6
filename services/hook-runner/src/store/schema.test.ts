import assert from 'node:assert/strict';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import { deserialize } from 'node:v8';
import { tempDir } from '@colonnade/test-support/temp';
import { viewRuns } from '../views/history.ts';
import type { HistoryRow } from './history-rows.ts';
import { MIGRATIONS } from './migrations.ts';
import { openRunStore } from './run-store.ts';

/** The first schema version that was released. */
const FIRST_RELEASED_VERSION = 6;
const TIMESTAMP = '2026-01-31T12:00:00.000Z';

test("takes over 0.7.0's count and its volatile touches, and ends on a number that 0.7.0 refuses", async () => {
  await using dir = await tempDir('schema');
  const file = path.join(dir.path, 'hooks.sqlite');
  using raw = new DatabaseSync(file);
  for (const sql of MIGRATIONS.slice(0, 12)) raw.exec(sql);
  raw.exec(`PRAGMA user_version = 6; CREATE TABLE migrated (count INTEGER PRIMARY KEY) STRICT;
    INSERT INTO migrated VALUES (11), (12);
    INSERT INTO touches (touched, rewrite, due_ms) VALUES ('{"kind":"all"}', 0, 1)`);
  openRunStore(file)[Symbol.dispose]();
  {
    using store = openRunStore(file);
    const pending = store.generations.readPending();
    assert.deepEqual([pending?.touched, pending?.toRefresh], [[{ kind: 'all' }], []]);
  }
  assert.ok(Number(raw.prepare('PRAGMA user_version').get()?.user_version) > 12);
  raw.exec(`PRAGMA user_version = ${MIGRATIONS.length + 1}`);
  assert.throws(() => openRunStore(file), { code: 'misconfigured' });
});

test('opens a database from the first release without losing data', async () => {
  await using dir = await tempDir('schema');
  const file = path.join(dir.path, 'hooks.sqlite');
  {
    using old = new DatabaseSync(file);
    for (const sql of MIGRATIONS.slice(0, FIRST_RELEASED_VERSION)) old.exec(sql);
    old.exec(`PRAGMA user_version = ${FIRST_RELEASED_VERSION}`);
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
    const record = { id: TIMESTAMP, endedAt: TIMESTAMP, status: 'finished', updated: ['east/a'], failed: [] };
    old.prepare('INSERT INTO generations VALUES (?, ?)').run(TIMESTAMP, JSON.stringify(record));
    old.exec(`INSERT INTO policies VALUES ('east/a', 'digest')`);
  }
  openRunStore(file)[Symbol.dispose]();
  using store = openRunStore(file);
  const [run] = store.history(1);
  assert.deepEqual([run?.id, run?.status, run?.notRun], ['r', 'error', []]);
  assert.equal(run?.results[0]?.reason, 'exit code 1');
  assert.deepEqual(store.generations.find(TIMESTAMP)?.updated, ['east/a']);
  assert.deepEqual([...store.generations.readAllDigests()], [['east/a', 'digest']]);
});

test('named columns are copied and shown, without lengthening a row', async () => {
  await using dir = await tempDir('schema');
  using store = openRunStore(path.join(dir.path, 'first.sqlite'));
  await store.rows.track(async function* () {});
  const run = { id: 'r', event: 'external-event', subject: 'shop/1', eventId: 'e-1' };
  store.end(run, { status: 'error', notRun: [], fault: undefined });
  const trace = { traceparent: 'parent', tracestate: 'state' };
  store.retries.add({ run: 'r', subject: 's', seq: 1, payload: Buffer.from('{}'), trace }, 0);
  store.retries.requestRetry('r');
  const copy: HistoryRow[] = [];
  await store.rows.sendChanged(10, async (rows) => copy.push(...rows));
  const widths = copy.map(({ table, payload }) => [table, [...deserialize(payload)].length]);
  assert.deepEqual(Object.fromEntries(widths), { runs: 8, retries: 7 });
  using next = openRunStore(path.join(dir.path, 'next.sqlite'));
  await next.rows.track(async function* () {
    yield copy;
  });
  assert.partialDeepStrictEqual(next.retries.listDue(1), [{ isAsked: 1, trace }]);
  next.retries.giveUp('r');
  next.retries.add({ run: 'r', subject: 's', seq: 1, payload: Buffer.from('{}') }, 0);
  assert.deepEqual(next.retries.listDue(1)[0]?.trace, trace, 'an abandoned event keeps its trace');
  const [runView] = viewRuns({ limit: 1 }, next).runs;
  assert.deepEqual([runView?.subject, runView?.event_id], ['shop/1', 'e-1']);
});
