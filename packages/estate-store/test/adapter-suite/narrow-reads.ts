import assert from 'node:assert/strict';
import { test } from 'node:test';
import { collectionTarget, minionTarget, rootTarget, taskTarget } from '@colonnade/contracts';
import type { Mutation } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';

const FLEET = [
  h.putMaster('m1'),
  ...['web', 'db', 'idle'].map((id) => h.putCollection(id)),
  h.putMinion('m1', 'a', ['web', 'db']),
  h.putMinion('m1', 'b', ['db']),
  h.putMinion('m1', 'c'),
];

export function testNarrowReads(create: h.CreateHarness): void {
  test('the collections stay the same object until one changes, and a view keeps those of its snapshot', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, ...FLEET);
      const first = await store.listCollections();
      await h.writeTick(store, h.createPillar('p1'));
      await using view = await store.openView();
      assert.equal(await view.listCollections(), first);
      assert.equal(await store.listCollections(), first);
      await h.writeTick(store, h.putCollection('new'));
      const second = await store.listCollections();
      assert.deepEqual(
        second.map(({ id }) => id),
        ['db', 'idle', 'new', 'web'],
      );
      assert.equal(second[0], first[0]);
      assert.deepEqual(await view.listCollections(), first);
      assert.equal(await store.listCollections(), second);
    });
  });

  test('the collections are read again if their changes are no longer listed', async () => {
    const run: Parameters<typeof h.withStore>[1] = async (store) => {
      await h.writeTick(store, ...FLEET);
      await store.listCollections();
      await h.writeTick(store, h.putCollection('new'));
      for (let i = 0; i < 6; i++) await h.writeTick(store, h.createPillar(`p${i}`));
      assert.equal((await store.listCollections()).length, 4);
    };
    await h.withStore(create, run, { changeTicksKept: 2 });
  });

  test('finds the members of collections, each once', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, ...FLEET);
      const listKeys = async (collections?: string[], limit?: number) =>
        (await store.pickMinionKeys({ collections, ...(limit && { limit }) })).toSorted().join();
      assert.equal(await listKeys(['web', 'db']), 'm1/a,m1/b');
      assert.equal(await listKeys(['web', 'db'], 2), 'm1/a,m1/b');
      assert.equal(await listKeys(['idle']), '');
      assert.equal(await listKeys(), 'm1/a,m1/b,m1/c');
      assert.equal((await listKeys(undefined, 2)).split(',').length, 2);
      assert.equal(await store.hasMinion({ inEach: [['web'], ['idle', 'db']] }), true);
      assert.equal(await store.hasMinion({ inEach: [['idle'], ['db']] }), false);
      assert.equal(await store.hasMinion({ masters: ['m2'], inEach: [['web'], ['db']] }), false);
    });
  });

  test('a write can require that no shared scope has changed', async () => {
    await h.withStore(create, async (store) => {
      let since = await h.writeTick(store, ...FLEET);
      const requireUnchanged = (): Mutation => ({ kind: 'scope.requireSharedUnchanged', since });
      await h.writeTick(store, h.createPillar('own', minionTarget('a', 'm1')));
      since = await h.writeTick(store, requireUnchanged(), h.createPillar('first'));
      const shared = [rootTarget, { ...rootTarget, pillarenv: 'dev' }, collectionTarget('idle', 'ada')];
      for (const [n, target] of shared.entries()) {
        const tick = await h.writeTick(store, h.createPillar(`p${n}`, target));
        await h.assertRefused(store.write(h.batch([requireUnchanged()])), 'precondition_failed');
        since = tick;
      }
      since += 100;
      await h.assertRefused(store.write(h.batch([requireUnchanged()])), 'precondition_failed');
    });
  });

  test('a task counts as a shared scope only on request', async () => {
    await h.withStore(create, async (store) => {
      const since = await h.writeTick(store, ...FLEET, h.putTemplate('t1'));
      const task = h.createTask('job', { minions: [], collections: ['web'] });
      await h.writeTick(store, task, h.createPillar('command', taskTarget('job')));
      const guard = { kind: 'scope.requireSharedUnchanged', since } as const;
      await h.assertRefused(store.write(h.batch([{ ...guard, includesTasks: true }])), 'precondition_failed');
      await h.writeTick(store, guard, h.createPillar('next'));
    });
  });
}
