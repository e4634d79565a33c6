import assert from 'node:assert/strict';
import path from 'node:path';
import { constants, DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import { openSqliteStore, type PillarFilter } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';
import { tempDir } from '@colonnade/test-support/temp';

test('the statements that read a scope, a minion and a pillar are compiled once, whatever their parameters', async (t) => {
  await using dir = await tempDir('statements');
  await using store = await openSqliteStore({ path: path.join(dir.path, 'estate.sqlite') });
  const read = async (name: string) => {
    await h.takeSnapshot(store, { scopes: [name], minions: [{ master: name, id: name }] });
    await store.findPillar('root', 'root', name, name);
    await store.pickPillars({ pillarenv: [name], hasOutline: true, tick: { above: 1 } });
    await store.listOutlines({ after: name, limit: 10 });
    await store.readOutbox(100);
  };
  const prepare = t.mock.method(DatabaseSync.prototype, 'prepare');
  await read('a');
  // SQLite calls the authorizer while compiling. Setting a new one forces every statement to be compiled once more.
  const authorize = t.mock.fn(() => constants.SQLITE_OK);
  for (const db of new Set(prepare.mock.calls.map((call) => call.this as DatabaseSync)))
    db.setAuthorizer(authorize);
  await read('b');
  const callCount = authorize.mock.callCount();
  assert.ok(callCount > 0);
  await read('c');
  assert.equal(authorize.mock.callCount(), callCount);
});

test('counting policies reads only the pillars that have a slash in their name', async (t) => {
  await using dir = await tempDir('statements');
  await using store = await openSqliteStore({ path: path.join(dir.path, 'estate.sqlite') });
  const prepare = t.mock.method(DatabaseSync.prototype, 'prepare');
  await store.countPillarsWithPrefix('rule/');
  const count = prepare.mock.calls.find((call) => call.arguments[0].includes('count(*)'));
  assert.ok(count);
  const plan = (count.this as DatabaseSync).prepare(`EXPLAIN QUERY PLAN ${count.arguments[0]}`).all();
  assert.match(plan.map(({ detail }) => detail).join('\n'), /INDEX pillars_with_slash/u);
});

test("a page of a collection's members starts at the cursor, rather than at the first member", async (t) => {
  await using dir = await tempDir('statements');
  await using store = await openSqliteStore({ path: path.join(dir.path, 'estate.sqlite') });
  const prepare = t.mock.method(DatabaseSync.prototype, 'prepare');
  await store.listMinions({ collections: ['web'] }, { after: 'm1/web-1', limit: 10 });
  const list = prepare.mock.calls.find((call) => call.arguments[0].includes('FROM minions'));
  assert.ok(list);
  const plan = (list.this as DatabaseSync).prepare(`EXPLAIN QUERY PLAN ${list.arguments[0]}`).all();
  const steps = plan.map(({ detail }) => detail).join('\n');
  assert.match(steps, /\(collection_id=\? AND \(master,minion_id\)>\(\?,\?\)\)/u);
  assert.doesNotMatch(steps, /SCAN/u);
});

test('a page of all pillars starts at the cursor, while a page of one target uses its index', async (t) => {
  await using dir = await tempDir('statements');
  await using store = await openSqliteStore({ path: path.join(dir.path, 'estate.sqlite') });
  const prepare = t.mock.method(DatabaseSync.prototype, 'prepare');
  const explain = async (filter: PillarFilter) => {
    await store.listPillars(filter, { after: 'p', limit: 10 });
    const list = prepare.mock.calls.findLast((call) => call.arguments[0].includes('FROM pillars'));
    assert.ok(list);
    const plan = (list.this as DatabaseSync).prepare(`EXPLAIN QUERY PLAN ${list.arguments[0]}`).all();
    return plan.map(({ detail }) => detail).join('\n');
  };
  const all = await explain({ tgtTypes: ['root', 'collection', 'minion'] });
  assert.match(all, /\(pid>\?\)/u);
  assert.doesNotMatch(all, /TEMP B-TREE/u);
  assert.match(await explain({ tgtTypes: ['minion'], tgtId: 'web' }), /\(tgt_type=\? AND tgt_id=\?\)/u);
  assert.match(await explain({ tgtTypes: ['root'] }), /\(tgt_type=\?/u);
});
