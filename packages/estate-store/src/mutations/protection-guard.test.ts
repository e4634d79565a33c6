import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { putMaster, putMinion, writeTick } from '@colonnade/test-support/estate-store/harness';
import { tempDir } from '@colonnade/test-support/temp';
import { type Mutation, openSqliteStore } from '../index.ts';
import { packValueAsText } from '../records/value-text.ts';
import { openConnection } from '../sqlite/connection.ts';
import { createTransaction } from '../sqlite/transaction.ts';
import { applyBatch, packBatch } from './batch.ts';

const move = (id: string, parentId?: string): Mutation => ({
  kind: 'collection.put',
  expect: undefined,
  record: { id, name: id, parentId, owner: 'ann' },
});
const create = (id: string, parentId?: string) => ({ ...move(id, parentId), expect: 'absent' }) as Mutation;

test('the guard judges a change to collections without reading the unrelated ones', async (t) => {
  await using dir = await tempDir('guard');
  const file = path.join(dir.path, 'estate.sqlite');
  await using store = await openSqliteStore({ path: file });
  const people = { approvers: ['lead'], approvals: 1, trusted: [], onCall: [], tokens: [] };
  await writeTick(
    store,
    putMaster('m1'),
    create('prod'),
    create('web', 'prod'),
    create('shop', 'web'),
    create('spare', 'prod'),
    create('sites'),
    create('eu', 'sites'),
    create('fra', 'eu'),
    ...Array.from({ length: 100 }, (_, index) => create(`other${index}`)),
    putMinion('m1', 'a', ['shop', 'fra']),
  );
  const record = { id: 'prod', collection: 'prod', ...people };
  await writeTick(store, { kind: 'protection.put', expect: 'absent', record });

  const db = openConnection(file, { readOnly: false, busyTimeoutMs: 10_000 });
  t.after(() => db.close());
  const transaction = createTransaction(db, 100);
  const find = t.mock.method(transaction.rows, 'find');
  const tryWrite = async (...mutations: Mutation[]) => {
    find.mock.resetCalls();
    db.exec('BEGIN');
    try {
      await applyBatch(
        transaction,
        packBatch({ mutations, events: [], by: 'ann', atMs: 1 }, packValueAsText),
      );
    } finally {
      db.exec('ROLLBACK');
      const rowCount = find.mock.calls.flatMap(({ result }) => result as unknown).length;
      assert.ok(rowCount < 30, `read ${rowCount} rows`);
    }
  };
  await tryWrite(create('new', 'other1'));
  await tryWrite(move('other1', 'other2'));
  await tryWrite(move('web', 'prod'));
  await tryWrite({ kind: 'collection.delete', id: 'other1', expect: undefined });
  for (const mutations of [
    [move('web')],
    [move('shop', 'other1'), { kind: 'collection.delete', id: 'web', expect: undefined } as const],
    [move('other1', 'shop')],
    [move('sites', 'other1')],
    [move('prod', 'other1')],
    [{ kind: 'collection.delete', id: 'spare', expect: undefined } as const],
  ])
    await assert.rejects(tryWrite(...mutations), { reason: 'held' }, JSON.stringify(mutations));
  const rule = JSON.stringify({ field: 'os.name', op: 'eq', value: 'Debian' });
  for (const id of ['prod', 'shop'])
    await assert.rejects(tryWrite({ kind: 'collection.rule', id, rule, expect: undefined }), {
      field: 'rule',
    });
});
