import assert from 'node:assert/strict';
import { test } from 'node:test';
import { joinOutline } from '@colonnade/contracts';
import type { EstateStore, Mutation } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';
import { fromPlain, type Value } from '@colonnade/value';

const SEALED = fromPlain({ $enc: 'sealed' });

const outline = (value: Value, generated = false) =>
  joinOutline(fromPlain({ $enc: null }), { value, hidden: generated, generated });
const toSecret = (pid: string, value: Value, purgesHistory = false): Mutation => {
  return { kind: 'pillar.update', pid, expectTick: undefined, value, isSecret: true, purgesHistory };
};
const toPids = (pillars: readonly { pid: string }[]) => pillars.map(({ pid }) => pid);
const readPurgedFlags = async (store: EstateStore, pid: string) =>
  (await store.listVersions(pid)).map(({ purged }) => purged);

export function testOutlines(create: h.CreateHarness): void {
  test('the list of outlines follows every change, and leaves out generated values', async () => {
    await h.withStore(create, async (store) => {
      const listPids = async () => toPids((await store.listOutlines({ after: undefined, limit: 10 })).rows);
      await h.writeTick(
        store,
        h.createPillar('p1', { value: outline(1n), isSecret: true }),
        h.createPillar('p2', { value: outline(2n), isSecret: true }),
        h.createPillar('p3', { value: fromPlain({ $outline: '{"hidden":false}' }) }),
        h.createPillar('p4', { value: SEALED, isSecret: true }),
        h.createPillar('p5', { value: outline(5n, true), isSecret: true }),
      );
      assert.deepEqual(await listPids(), ['p1', 'p2']);
      const first = await store.listOutlines({ after: undefined, limit: 1 });
      const second = await store.listOutlines({ after: first.next, limit: 1 });
      assert.deepEqual([toPids(first.rows), toPids(second.rows), second.next], [['p1'], ['p2'], undefined]);
      await h.writeTick(store, h.updatePillar('p1', 1n), h.deletePillar('p2'), toSecret('p3', outline(3n)));
      assert.deepEqual(await listPids(), ['p3']);
      assert.deepEqual(toPids(await store.pickPillars({ pillarenv: ['base'], hasOutline: true })), ['p3']);
      assert.deepEqual((await store.filterEverOutlined(['p1', 'p2', 'p4', 'p5'])).toSorted(), ['p1', 'p2']);
      await h.writeTick(store, toSecret('p3', SEALED));
      assert.deepEqual(await listPids(), []);
    });
  });

  test('a pillar that gets an outline keeps its history, until a write purges it or makes it a whole secret', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, h.createPillar('p1'), h.createPillar('p2'));
      await h.writeTick(store, toSecret('p1', outline(1n)), toSecret('p2', outline(1n)));
      assert.deepEqual(await readPurgedFlags(store, 'p1'), [false, false]);
      await h.writeTick(store, toSecret('p1', outline(2n), true), h.updatePillar('p2', 2n));
      assert.deepEqual(await readPurgedFlags(store, 'p1'), [true, true, false]);
      assert.deepEqual((await store.getPillar('p1'))?.value, outline(2n));
      assert.deepEqual(await readPurgedFlags(store, 'p2'), [false, false, false]);
      await h.writeTick(store, toSecret('p2', SEALED));
      assert.deepEqual(await readPurgedFlags(store, 'p2'), [true, true, true, false]);
    });
  });

  test('a view picks pillars and minions from its own snapshot', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(
        store,
        h.putMaster('m1'),
        h.putMinion('m1', 'web1'),
        h.createPillar('p1'),
        h.createPillar('p2', { value: SEALED, isSecret: true }),
        h.createPillar('p3', { name: 'p1', pillarenv: 'prod' }),
      );
      await using view = await store.openView();
      await h.writeTick(store, h.deletePillar('p1'), h.putMinion('m1', 'web2'));
      const pillarenv = ['base', 'prod'];
      assert.deepEqual(toPids(await view.pickPillars({ pillarenv, name: ['p1'] })), ['p1', 'p3']);
      assert.deepEqual(toPids(await view.pickPillars({ pid: ['p1', 'p9'] })), ['p1']);
      assert.deepEqual(toPids(await store.pickPillars({ pillarenv })), ['p2', 'p3']);
      assert.deepEqual(toPids(await store.pickPillars({ pillarenv, isSecret: true })), ['p2']);
      const minions = await view.pickMinions(['m1/web1', 'm1/web2']);
      assert.deepEqual([minions.get('m1/web1')?.id, minions.get('m1/web2')], ['web1', undefined]);
    });
  });
}
