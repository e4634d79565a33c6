import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as h from '@colonnade/test-support/estate-store/harness';
import { fromPlain } from '@colonnade/value';

export function testPillars(create: h.CreateHarness): void {
  test('a pillar is created, updated and deleted, and each step is a version', async () => {
    await h.withStore(create, async (store) => {
      const first = await store.write(h.batch([h.createPillar('p1', { isSecret: true })]));
      const { incarnation, tick } = first.clock;
      assert.equal(tick, 1);
      const expected = {
        pid: 'p1',
        tgtType: 'root',
        tgtId: 'root',
        pillarenv: 'base',
        name: 'p1',
        isSecret: true,
        value: fromPlain({ of: 'p1' }),
        createdBy: 'ada',
        updatedBy: 'ada',
        tick,
        createdAtMs: h.NOW_MS,
        updatedAtMs: h.NOW_MS,
      };
      assert.deepEqual(await store.getPillar('p1'), expected);
      assert.deepEqual(await store.findPillar('root', 'root', 'p1', 'base'), expected);

      const update = h.batch([h.updatePillar('p1', 2n, tick)], [], { by: 'bob', atMs: h.NOW_MS + 5 });
      assert.deepEqual((await store.write(update)).clock, { incarnation, tick: 2 });
      const updated = {
        ...expected,
        value: 2n,
        isSecret: false,
        updatedBy: 'bob',
        updatedAtMs: h.NOW_MS + 5,
        tick: 2,
      };
      assert.deepEqual(await store.getPillar('p1'), updated);

      await store.write(h.batch([h.deletePillar('p1', 2)], [], { by: 'eve', atMs: h.NOW_MS + 9 }));
      assert.equal(await store.getPillar('p1'), undefined);
      assert.equal(await store.findPillar('root', 'root', 'p1', 'base'), undefined);
      assert.deepEqual(await store.listVersions('p1'), [
        { ...expected, op: 'create', purged: false },
        { ...updated, op: 'update', purged: false },
        { ...updated, updatedBy: 'eve', updatedAtMs: h.NOW_MS + 9, tick: 3, op: 'delete', purged: false },
      ]);
      const listOpsAfter = async (after: number, limit: number) =>
        (await store.listVersions('p1', { after, limit })).map((version) => version.op);
      assert.deepEqual(await listOpsAfter(0, 2), ['create', 'update']);
      assert.deepEqual(await listOpsAfter(2, 2), ['delete']);
      assert.deepEqual(await listOpsAfter(3, 2), []);
      const listOpsBefore = async (after?: number) =>
        (await store.listVersions('p1', { after, limit: 2, newestFirst: true })).map(({ op }) => op);
      assert.deepEqual(await listOpsBefore(), ['delete', 'update']);
      assert.deepEqual(await listOpsBefore(2), ['create']);
    });
  });

  test('a pid is never reused, even after its pillar is deleted', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, h.createPillar('p1'));
      await h.assertRefused(store.write(h.batch([h.createPillar('p1', { name: 'other' })])), 'conflict');
      await h.writeTick(store, h.deletePillar('p1'));
      await h.assertRefused(store.write(h.batch([h.createPillar('p1')])), 'conflict');
      await h.writeTick(store, h.createPillar('p2', { name: 'p1' }));
      assert.equal((await store.listVersions('p1')).length, 2);
    });
  });

  test('the key of a pillar is its target, name and pillarenv together', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, h.createPillar('p1', { name: 'n' }));
      await h.assertRefused(store.write(h.batch([h.createPillar('p2', { name: 'n' })])), 'already_exists');
      await h.writeTick(store, h.createPillar('p3', { name: 'n', pillarenv: 'prod' }));
      await h.writeTick(store, h.createPillar('p4', { name: 'N' }));
      await h.writeTick(store, h.createPillar('p5', { name: 'n', tgtId: 'other' }));
    });
  });

  test('mutations apply in order, so one batch can move a name from one pillar to another', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, h.createPillar('p1', { name: 'n' }));
      const tick = await h.writeTick(store, h.deletePillar('p1'), h.createPillar('p2', { name: 'n' }));
      assert.equal(tick, 2);
      assert.equal((await store.findPillar('root', 'root', 'n', 'base'))?.pid, 'p2');
    });
  });

  test("a collection's or minion's pillar requires its target to exist", async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, h.putCollection('c1'), h.putMaster('m1'), h.putMinion('m1', 'web1'));
      const collectionTarget = {
        tgtType: 'collection',
        tgtId: 'c1',
        pillarenv: 'collection:c1;user:ada',
      } as const;
      const minionTarget = {
        tgtType: 'minion',
        tgtId: 'web1',
        pillarenv: 'minion_id:web1;master:m1',
      } as const;
      await h.writeTick(store, h.createPillar('p1', collectionTarget), h.createPillar('p2', minionTarget));
      const refusals = [
        ['not_found', { ...collectionTarget, tgtId: 'c2' }],
        ['conflict', { ...collectionTarget, pillarenv: 'collection:c1;user:bob' }],
        ['unknown_minion', { ...minionTarget, tgtId: 'web2', pillarenv: 'minion_id:web2;master:m1' }],
        ['bad_request', { ...minionTarget, pillarenv: 'minion_id:web2;master:m1' }],
        ['bad_request', { ...minionTarget, pillarenv: 'base' }],
      ] as const;
      for (const [code, overrides] of refusals) {
        await h.assertRefused(
          store.write(h.batch([h.createPillar('p3', overrides)])),
          code,
          JSON.stringify(overrides),
        );
      }
    });
  });

  test('the list filters by target types, target, pillarenv and name', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, h.putMaster('m1'), h.putMinion('m1', 'web1'), h.putTemplate('t1'));
      await h.writeTick(
        store,
        h.createTask('t1'),
        h.createTask('t2'),
        h.createPillar('p1', { name: 'a' }),
        h.createPillar('p2', { name: 'a', pillarenv: 'prod' }),
        h.createPillar('p3', { name: 'a', tgtType: 'task', tgtId: 't1', pillarenv: 'task:t1' }),
        h.createPillar('p4', { name: 'b', tgtType: 'task', tgtId: 't2', pillarenv: 'task:t2' }),
      );
      const listPids = async (filter: Parameters<typeof store.listPillars>[0]) =>
        (await store.listPillars(filter, { after: undefined, limit: 10 })).rows.map(({ pid }) => pid);
      assert.deepEqual(await listPids({ tgtTypes: [] }), []);
      assert.deepEqual(await listPids({ tgtTypes: ['root'] }), ['p1', 'p2']);
      assert.deepEqual(await listPids({ tgtTypes: ['root', 'task'], name: 'a' }), ['p1', 'p2', 'p3']);
      assert.deepEqual(await listPids({ tgtTypes: ['task'], tgtId: 't2' }), ['p4']);
      assert.deepEqual(await listPids({ tgtTypes: ['task'], tgtId: ['t0', 't1'] }), ['p3']);
      assert.deepEqual(await listPids({ tgtTypes: ['root', 'task'], pillarenv: 'prod', name: 'a' }), ['p2']);
    });
  });
}
