import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  collectionTarget,
  joinOutline,
  minionTarget,
  type ResolvedTarget,
  rootTarget,
} from '@colonnade/contracts';
import { type Mutation, openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import { createPillar, openTestEstate, putCollection, putMasterEnvs } from '../../test/narrow-estate.ts';
import { createReferenceCache } from '../effects/reference-cache.ts';
import { createBrokenReferenceCheck } from './broken-references.ts';

function createReference(target: ResolvedTarget, pid: string, to: string): Mutation {
  const value = joinOutline({ $enc: null }, { value: { '!ref': to }, hidden: false });
  return { kind: 'pillar.create', record: { pid, ...target, name: pid, value, isSecret: true } };
}

function putMinion(id: string, collections: readonly string[], expect?: 'absent'): Mutation {
  return { kind: 'minion.put', expect, record: { master: 'm', id, collections, registeredBy: 'ann' } };
}

const remove = (pid: string): Mutation => ({ kind: 'pillar.delete', pid, expectTick: undefined });

test('a change to one minion is checked without reading the others, and every broken reference is still found', async (t) => {
  await using dir = await tempDir('references');
  await using store = await openSqliteStore({ path: `${dir.path}/estate.sqlite` });
  const { openView } = store;
  let fullScans = 0;
  t.mock.method(store, 'openView', async () => {
    const view = await openView.call(store);
    const pages: typeof view.pages = (table) => {
      if (table === 'minions') fullScans += 1;
      return view.pages(table);
    };
    return { ...view, pages };
  });
  const examine = createBrokenReferenceCheck(store, createReferenceCache(store));
  const getTitleAfter = async (...mutations: Mutation[]) => {
    await store.write({ mutations, events: [], by: 'ann', atMs: 0 });
    return (await examine())[0]?.problem?.title;
  };
  const healthy = await getTitleAfter(
    {
      kind: 'master.put',
      expect: 'absent',
      record: { id: 'm', envs: [], tokenIds: [], onUnknownMinion: 'refuse' },
    },
    {
      kind: 'collection.put',
      expect: 'absent',
      record: { id: 'idle', name: 'idle', parentId: undefined, owner: 'ann' },
    },
    putMinion('a', [], 'absent'),
    putMinion('b', [], 'absent'),
    { kind: 'pillar.create', record: { pid: 'db', ...rootTarget, name: 'db', value: 'x', isSecret: false } },
    createReference(rootTarget, 'app', 'db'),
    createReference(collectionTarget('idle', 'ann'), 'unused', 'gone'),
  );
  assert.deepEqual([healthy, fullScans], [undefined, 1]);
  assert.equal(
    await getTitleAfter(createReference(minionTarget('a', 'm'), 'own', 'db'), putMinion('b', [])),
    undefined,
  );
  assert.equal(fullScans, 1);

  assert.equal(
    await getTitleAfter(createReference(minionTarget('a', 'm'), 'bad', 'gone')),
    'References are broken for 1 minion',
  );
  assert.equal(await getTitleAfter(putMinion('b', [])), 'References are broken for 1 minion');
  assert.equal(await getTitleAfter(remove('bad')), undefined);
  assert.equal(await getTitleAfter(putMinion('b', ['idle'])), 'References are broken for 1 minion');
  assert.equal(await getTitleAfter(putMinion('b', [])), undefined);
  assert.equal(
    await getTitleAfter(remove('unused'), putMinion('b', ['idle']), putMinion('c', [], 'absent')),
    undefined,
  );
  assert.equal(
    await getTitleAfter({ kind: 'minion.delete', master: 'm', id: 'c', expect: undefined }),
    undefined,
  );
  // A collection's broken pillar shows up only through its members.
  const collectionReference = createReference(collectionTarget('idle', 'ann'), 'used', 'gone');
  assert.equal(await getTitleAfter(collectionReference), 'References are broken for 1 minion');
  assert.equal(await getTitleAfter(remove('used')), undefined);
  assert.equal(await getTitleAfter(remove('db')), 'References are broken for 2 minions');

  const service = { master: '_services', id: 'shop', collections: [], registeredBy: 'ann' };
  assert.equal(
    await getTitleAfter(
      { kind: 'service.put', expect: 'absent', record: { id: 'shop', types: [], enrolmentIds: [] } },
      { kind: 'minion.put', expect: 'absent', record: service },
      createReference(minionTarget('shop', '_services'), 'dsn', 'gone'),
    ),
    'References are broken for 2 minions and 1 service',
  );
  assert.equal(await getTitleAfter(remove('app'), remove('own')), 'References are broken for 1 service');
});

test('a new parent or environment brings its broken references to minions that did not change', async () => {
  await using estate = await openTestEstate();
  const examine = createBrokenReferenceCheck(estate.store, createReferenceCache(estate.store));
  const isBrokenAfter = async (...mutations: Mutation[]) => {
    await estate.write(mutations);
    return (await examine()).length > 0;
  };
  const otherMaster = { id: 'n', envs: ['dev'], tokenIds: [], onUnknownMinion: 'refuse' } as const;
  const setup: Mutation[] = [
    putMasterEnvs([], 'absent'),
    { kind: 'master.put', expect: 'absent', record: otherMaster },
    ...['idle', 'web'].map((id) => putCollection(id, undefined, 'absent')),
    putMinion('a', ['web'], 'absent'),
    ...['idle', 'dev'].map((scope) => createPillar(scope, 'app', { '!ref': 'gone' })),
  ];
  assert.equal(await isBrokenAfter(...setup), false);
  assert.equal(await isBrokenAfter(putCollection('web', 'idle')), true);
  assert.equal(await isBrokenAfter(putCollection('web', undefined)), false);
  assert.equal(await isBrokenAfter(putMasterEnvs(['dev'])), true);
});
