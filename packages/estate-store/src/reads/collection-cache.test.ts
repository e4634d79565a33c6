import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { type Mutation, openSqliteStore } from '../index.ts';
import { openReadOnly, readClock } from '../sqlite/read-connection.ts';
import { createRowStore } from '../sqlite/rows.ts';
import { createCollectionCache } from './collection-cache.ts';

const put = (id: string, parentId?: string, owner = 'ann'): Mutation => ({
  kind: 'collection.put',
  expect: undefined,
  record: { id, name: id, parentId, owner },
});

test('only the written collections are read again, unless one was deleted', async (t) => {
  await using dir = await tempDir('collections');
  const file = path.join(dir.path, 'estate.sqlite');
  await using store = await openSqliteStore({ path: file });
  const db = openReadOnly(file, 1000);
  t.after(() => db.close());
  const rows = createRowStore(db);
  const find = t.mock.method(rows, 'find');
  const cache = createCollectionCache();
  const countReadsAfter = async (...mutations: Mutation[]) => {
    await store.write({ mutations, events: [], by: 'test', atMs: Date.now() });
    const expected = await rows.find('collections');
    find.mock.resetCalls();
    assert.deepEqual(cache.save(await cache.read(rows, readClock(db))), expected);
    return find.mock.calls.flatMap(({ result }) => result as unknown).length;
  };
  const create = (id: string, parentId?: string) => ({ ...put(id, parentId), expect: 'absent' }) as Mutation;
  assert.equal(await countReadsAfter(create('b'), create('d'), create('e'), create('f')), 4);
  assert.equal(await countReadsAfter(create('c', 'b')), 1);
  assert.equal(await countReadsAfter({ kind: 'collection.rule', id: 'd', rule: '{}', expect: undefined }), 1);
  assert.equal(await countReadsAfter(put('b', undefined, 'bob')), 2);
  await countReadsAfter({ kind: 'collection.delete', id: 'e', expect: undefined }, create('a'));
});
