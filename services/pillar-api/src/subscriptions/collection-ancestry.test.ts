import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import type { OutboxRow } from '@colonnade/estate-store';
import { buildCollectionEvent } from '../estate/estate-events.ts';
import { readCollectionAncestryLookup } from './collection-ancestry.ts';

const deletion = {
  ...buildCollectionEvent('collection.deleted', {
    id: 'shop',
    name: 'shop',
    parentId: 'web',
    owner: 'admin',
  }),
  tick: 9,
  index: 0,
  timeMs: 0,
};

function readBranchesWithOutbox(rows: readonly OutboxRow[]) {
  const store = { listCollections: async () => [], readOutbox: async () => rows };
  return readCollectionAncestryLookup({ store, bus: { readStream: async () => [] } }, 0);
}

test('a deletion counts while it is still in the outbox, and only for earlier events', async () => {
  const getBranch = await readBranchesWithOutbox([deletion]);
  assert.deepEqual([getBranch('shop', 8), getBranch('shop', 10)], [['shop', 'web'], ['shop']]);
});

test('events of an unknown collection wait while a long outbox may hide its deletion', async () => {
  const getBranch = await readBranchesWithOutbox(Array(LIMITS.pageRows).fill(deletion));
  assert.throws(() => getBranch('other', 8), { code: 'unavailable' });
});

test('in a replay, the past of a deleted collection belongs to its last parent, and not to its ID', async () => {
  const store = { listCollections: async () => [], readOutbox: async () => [deletion] };
  const deps = { store, bus: { readStream: async () => [] } };
  const getBranch = await readCollectionAncestryLookup(deps, 0, { isReplay: true });
  assert.deepEqual([getBranch('shop', 8), getBranch('shop', 10)], [['web'], ['shop']]);
});
