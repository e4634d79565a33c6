import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  collectionTarget,
  MERGE_OPTIONS_PILLAR,
  minionTarget,
  type ResolvedTarget,
  rootTarget,
} from '@colonnade/contracts';
import { type Mutation, openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import type { Value } from '@colonnade/value';
import { createMinionCounter, measurePillarImpact } from './counts.ts';

const WEB = collectionTarget('web', 'ann');
const PUT_MASTER: Mutation = {
  kind: 'master.put',
  expect: 'absent',
  record: { id: 'm1', envs: [], tokenIds: [], onUnknownMinion: 'refuse' },
};
const PUT_WEB: Mutation = {
  kind: 'collection.put',
  expect: 'absent',
  record: { id: 'web', name: 'Web', parentId: undefined, owner: 'ann' },
};

function putMinion(id: string, collections: string[]): Mutation {
  return {
    kind: 'minion.put',
    expect: 'absent',
    record: { master: 'm1', id, collections, registeredBy: 'ann' },
  };
}

function createPillar(target: ResolvedTarget, name: string, value: Value = {}): Mutation {
  const pid = `${target.tgtId}-${name}`;
  return { kind: 'pillar.create', record: { pid, ...target, name, value, isSecret: false } };
}

test('a later scope overrides a pillar unless it is merged, and a policy definition is never merged', async () => {
  await using dir = await tempDir('impact');
  await using store = await openSqliteStore({ path: `${dir.path}/estate.sqlite` });
  const mutations: Mutation[] = [
    PUT_MASTER,
    PUT_WEB,
    putMinion('db-1', []),
    putMinion('web-1', ['web']),
    putMinion('web-2', ['web']),
    ...['motd', 'nginx', 'directive/ntp'].flatMap((name) => [
      createPillar(rootTarget, name),
      createPillar(WEB, name),
    ]),
    createPillar(rootTarget, MERGE_OPTIONS_PILLAR, { nginx: 'deep', 'directive/ntp': 'deep' }),
    createPillar(minionTarget('web-2', 'm1'), MERGE_OPTIONS_PILLAR, {
      nginx: 'whole',
      '*': { default: 'deep' },
    }),
  ];
  await store.write({ mutations, events: [], by: 'ann', atMs: Date.now() });

  const countOverridden = async (name: string) => {
    const pillar = await store.getPillar(`root-${name}`);
    assert.ok(pillar !== undefined);
    const { overrides } = await measurePillarImpact(store, pillar);
    return overrides.map(({ minion_id }) => minion_id);
  };
  assert.deepEqual(await countOverridden('motd'), ['web-1']);
  assert.deepEqual(await countOverridden('nginx'), ['web-2']);
  assert.deepEqual(await countOverridden('directive/ntp'), ['web-1', 'web-2']);
});

test('minions are counted again only after a minion, a master or a collection has changed', async (t) => {
  await using dir = await tempDir('counts');
  await using store = await openSqliteStore({ path: `${dir.path}/estate.sqlite` });
  const listMinions = t.mock.method(store, 'listMinions');
  const count = createMinionCounter({ store });
  const countAfter = async (mutation: Mutation) => {
    await store.write({ mutations: [mutation], events: [], by: 'ann', atMs: Date.now() });
    const { minions, masters, collections } = await count();
    return [minions, masters.length, collections.length];
  };
  assert.equal((await count()).minions, 0);
  assert.deepEqual(await countAfter(PUT_MASTER), [0, 1, 0]);
  assert.deepEqual(await countAfter(PUT_WEB), [0, 1, 1]);
  assert.deepEqual(await countAfter(putMinion('web-1', ['web'])), [1, 1, 1]);
  listMinions.mock.resetCalls();
  assert.deepEqual(await countAfter(createPillar(WEB, 'motd')), [1, 1, 1]);
  assert.equal(listMinions.mock.callCount(), 0);
});
