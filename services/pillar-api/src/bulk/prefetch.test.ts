import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minionTarget, type ResolvedTarget, rootTarget, zBulkRecord } from '@colonnade/contracts';
import { type Mutation, openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import { createImportLookup } from './planned-record.ts';
import { prefetchRecords } from './prefetch.ts';

const IDS = ['web-1', 'web-2', 'web-3'];

function createPillar(target: ResolvedTarget, name: string): Mutation {
  const record = { ...target, pid: `${target.tgtId}-${name}`, name, value: null, isSecret: false };
  return { kind: 'pillar.create', record };
}

test('prefetched records need no further query, and other records are still found', async (t) => {
  await using dir = await tempDir('read-ahead');
  await using store = await openSqliteStore({ path: `${dir.path}/estate.sqlite` });
  const master = { id: 'm1', envs: [], tokenIds: [], onUnknownMinion: 'refuse' } as const;
  const mutations: Mutation[] = [
    { kind: 'master.put', expect: 'absent', record: master },
    ...IDS.map((id): Mutation => {
      const record = { master: 'm1', id, collections: [], registeredBy: 'ann' };
      return { kind: 'minion.put', expect: 'absent', record };
    }),
    createPillar(minionTarget('web-1', 'm1'), 'port'),
    createPillar(minionTarget('web-1', 'm1'), 'unnamed'),
    createPillar(rootTarget, 'port'),
    { kind: 'inventory.put', expect: 'absent', record: { master: 'm1', id: 'web-1', facts: {} } },
  ];
  await store.write({ mutations, events: [], by: 'ann', atMs: Date.now() });
  const singleReads = (['findPillar', 'getMinion', 'getInventory'] as const).map((name) =>
    t.mock.method(store, name),
  );
  const batchReads = t.mock.method(store, 'pickPillars');
  const targets = [
    ...IDS.map((minion_id) => ({ tgt_type: 'minion', master: 'm1', minion_id })),
    { tgt_type: 'root' },
    { tgt_type: 'collection', collection_id: 'missing' },
  ];
  const records = targets.map((target) =>
    zBulkRecord.parse({ kind: 'pillar', ...target, name: 'port', value: 'x' }),
  );
  for (const minion_id of IDS)
    records.push(zBulkRecord.parse({ kind: 'inventory', master: 'm1', minion_id, facts: {} }));
  const lookup = createImportLookup(store);

  const prefetched = await prefetchRecords(store, lookup, records, 'ann');
  const findPid = async ({ tgtType, tgtId, pillarenv }: ResolvedTarget, name: string) =>
    (await prefetched.findPillar(tgtType, tgtId, name, pillarenv))?.pid;
  assert.equal(await findPid(minionTarget('web-1', 'm1'), 'port'), 'web-1-port');
  assert.equal(await findPid(minionTarget('web-2', 'm1'), 'port'), undefined);
  assert.equal(await findPid(rootTarget, 'port'), 'root-port');
  assert.equal((await lookup.getMinion('m1', 'web-3'))?.id, 'web-3');
  assert.equal((await lookup.getInventory('m1', 'web-1'))?.id, 'web-1');
  assert.equal(await lookup.getInventory('m1', 'web-2'), undefined);
  assert.deepEqual(
    [...singleReads, batchReads].map(({ mock }) => mock.callCount()),
    [0, 0, 0, 1],
  );
  assert.equal(await findPid(minionTarget('web-1', 'm1'), 'unnamed'), 'web-1-unnamed');
});

test('remembers a minion that was planned in an earlier group', async () => {
  await using dir = await tempDir('read-ahead');
  await using store = await openSqliteStore({ path: `${dir.path}/estate.sqlite` });
  const lookup = createImportLookup(store);
  const record = { master: 'm1', id: 'new', collections: [], registeredBy: 'ann' };
  lookup.recordChange({ kind: 'minion.put', expect: 'absent', record });
  const pillar = { kind: 'pillar', tgt_type: 'minion', master: 'm1', minion_id: 'new' };
  await prefetchRecords(store, lookup, [zBulkRecord.parse({ ...pillar, name: 'port', value: 'x' })], 'ann');
  assert.equal((await lookup.getMinion('m1', 'new'))?.id, 'new');
});
