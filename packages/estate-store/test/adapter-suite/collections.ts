import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import type { EstateStore, Mutation } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';

const readBranchIds = async (store: EstateStore, id: string) =>
  (await store.getBranch(id)).map((row) => row.id);

export function testCollections(create: h.CreateHarness): void {
  test("a collection's rule can be set and removed, and survives a rename", async () => {
    await h.withStore(create, async (store) => {
      const createdTick = await h.writeTick(store, h.putCollection('web'));
      const setRule = (rule: string | undefined, expect?: number): Mutation => ({
        kind: 'collection.rule',
        id: 'web',
        expect,
        rule,
      });
      const ruleTick = await h.writeTick(store, setRule('{"op":"exists"}', createdTick));
      const record = { id: 'web', name: 'web', parentId: undefined, owner: 'ada', rule: '{"op":"exists"}' };
      assert.deepEqual(await store.getCollection('web'), { ...record, tick: ruleTick });
      await h.assertRefused(store.write(h.batch([setRule(undefined, createdTick)])), 'precondition_failed');
      await h.assertRefused(
        store.write(h.batch([{ ...setRule(undefined), id: 'no' } as Mutation])),
        'not_found',
      );
      const put = { ...h.putCollection('web', { name: 'Web' }), expect: ruleTick };
      const renamedTick = await h.writeTick(store, put);
      assert.deepEqual(await store.listCollections(), [{ ...record, name: 'Web', tick: renamedTick }]);
      const removedTick = await h.writeTick(store, setRule(undefined, renamedTick));
      const { rule: _, ...withoutRule } = record;
      assert.deepEqual(await store.getCollection('web'), { ...withoutRule, name: 'Web', tick: removedTick });
    });
  });

  test('a collection and its rule are written together, and omitting the rule keeps it', async () => {
    await h.withStore(create, async (store) => {
      const put = (expect: number | 'absent', rule?: string | null): Mutation => ({
        ...h.putCollection('web'),
        expect,
        ...(rule === undefined ? {} : { rule }),
      });
      const readRule = async () => (await store.getCollection('web'))?.rule;
      const createdTick = await h.writeTick(store, put('absent', '{"op":"exists"}'));
      assert.equal(await readRule(), '{"op":"exists"}');
      const keptTick = await h.writeTick(store, put(createdTick));
      assert.equal(await readRule(), '{"op":"exists"}');
      const replacedTick = await h.writeTick(store, put(keptTick, '{"op":"absent"}'));
      assert.equal(await readRule(), '{"op":"absent"}');
      const removedTick = await h.writeTick(store, put(replacedTick, null));
      assert.equal(await readRule(), undefined);
      await store.stageImport('i', [put(removedTick, '{"op":"in"}') as never]);
      await store.applyImport('i', { changes: 1, by: 'ada', atMs: 1, events: [] });
      assert.equal(await readRule(), '{"op":"in"}');
    });
  });

  test('returns a branch from the root down to the collection', async () => {
    await h.withStore(create, async (store) => {
      const mutations = [
        h.putCollection('a'),
        h.putCollection('b', { parentId: 'a' }),
        h.putCollection('c', { parentId: 'b' }),
      ];
      const tick = await h.writeTick(store, ...mutations);
      assert.deepEqual(await store.getBranch('c'), [
        { id: 'a', name: 'a', parentId: undefined, owner: 'ada', tick },
        { id: 'b', name: 'b', parentId: 'a', owner: 'ada', tick },
        { id: 'c', name: 'c', parentId: 'b', owner: 'ada', tick },
      ]);
      assert.deepEqual(await readBranchIds(store, 'a'), ['a']);
      assert.deepEqual(await readBranchIds(store, 'nope'), []);
      assert.deepEqual(
        (await store.listCollections()).map(({ id }) => id),
        ['a', 'b', 'c'],
      );
      assert.equal((await store.getCollection('b'))?.parentId, 'a');
      assert.equal(await store.getCollection('nope'), undefined);
    });
  });

  test('a collection is renamed and moved with its descendants, and deleted from the leaves up', async () => {
    await h.withStore(create, async (store) => {
      const tree = [h.putCollection('b', { parentId: 'a' }), h.putCollection('c', { parentId: 'b' })];
      const tick = await h.writeTick(store, h.putCollection('a'), h.putCollection('x'), ...tree);
      const move = { ...h.putCollection('b', { parentId: 'x', name: 'B' }), expect: tick };
      await h.writeTick(store, move);
      await h.assertRefused(store.write(h.batch([move])), 'precondition_failed');
      assert.deepEqual(await readBranchIds(store, 'c'), ['x', 'b', 'c']);
      assert.equal((await store.getCollection('b'))?.name, 'B');
      for (const id of ['c', 'b', 'x'])
        await h.writeTick(store, { kind: 'collection.delete', id, expect: undefined });
      assert.deepEqual(
        (await store.listCollections()).map(({ id }) => id),
        ['a'],
      );
    });
  });

  test('enforces the maximum tree depth for new collections and moved branches', async () => {
    await h.withStore(create, async (store) => {
      const putLevel = (n: number) =>
        h.putCollection(`c${n}`, { parentId: n === 1 ? undefined : `c${n - 1}` });
      const chain = Array.from({ length: LIMITS.collectionDepth }, (_, i) => putLevel(i + 1));
      await h.writeTick(store, ...chain);
      await h.assertRefused(
        store.write(h.batch([putLevel(LIMITS.collectionDepth + 1)])),
        'conflict',
        'one deeper',
      );
      await h.writeTick(store, h.putCollection('x'), h.putCollection('y', { parentId: 'x' }));
      const moveUnder = (parent: number) => ({
        ...h.putCollection('x', { parentId: `c${parent}` }),
        expect: undefined,
      });
      await h.assertRefused(
        store.write(h.batch([moveUnder(LIMITS.collectionDepth - 1)])),
        'conflict',
        'moved branch',
      );
      await h.writeTick(store, moveUnder(LIMITS.collectionDepth - 2));
      assert.equal((await store.getBranch('y')).length, LIMITS.collectionDepth);
    });
  });

  test('a whole tree can change owner if it has no pillars', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(
        store,
        h.putCollection('a'),
        h.putCollection('b', { parentId: 'a' }),
        h.putCollection('x'),
      );
      const child = { ...h.putCollection('b', { parentId: 'a', owner: 'bob' }), expect: undefined };
      await h.assertRefused(store.write(h.batch([child])), 'conflict', 'a child alone');
      const tick = await h.writeTick(store, { ...h.putCollection('a', { owner: 'bob' }), expect: undefined });
      const owners = (await store.listCollections()).map(({ id, owner }) => `${id}:${owner}`);
      assert.deepEqual(owners, ['a:bob', 'b:bob', 'x:ada']);
      assert.equal((await store.getCollection('b'))?.tick, tick);

      const pillar = { tgtType: 'collection', tgtId: 'b', pillarenv: 'collection:b;user:bob' } as const;
      await h.writeTick(store, h.createPillar('p1', pillar));
      const revertOwner = { ...h.putCollection('a', { owner: 'ada' }), expect: undefined };
      await h.assertRefused(store.write(h.batch([revertOwner])), 'conflict', 'a pillar below');
      const move = { ...h.putCollection('a', { parentId: 'x', owner: 'ada' }), expect: undefined };
      await h.assertRefused(store.write(h.batch([move])), 'conflict', 'a pillar below, moved');
      await h.writeTick(store, h.deletePillar('p1'));
      await h.writeTick(store, move);
      assert.deepEqual(
        (await store.getBranch('b')).map(({ owner }) => owner),
        ['ada', 'ada', 'ada'],
      );
    });
  });
}
