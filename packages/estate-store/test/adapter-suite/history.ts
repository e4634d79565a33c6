import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minionTarget, type ResolvedTarget, rootTarget } from '@colonnade/contracts';
import type { EstateStore, Mutation, PillarVersion } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';
import type { Value } from '@colonnade/value';

const move = (
  pid: string,
  expectTick: number,
  name: string,
  value: Value,
  target: ResolvedTarget = rootTarget,
) => ({ kind: 'pillar.move', pid, expectTick, place: { ...target, name }, value }) as const;
const restore = (pid: string, expectTick: number, overrides: object = {}): Mutation => {
  const record = { pid, ...rootTarget, name: pid, value: 'old', isSecret: false, ...overrides };
  return { kind: 'pillar.restore', expectTick, record };
};
const purge = (pid: string, expectTick?: number) => ({ kind: 'pillar.purge', pid, expectTick }) as const;
const requireUnchanged = (since: number, pillarenv = 'base') =>
  ({ kind: 'scope.requireUnchanged', pillarenv, since }) as const;

const summarizeVersions = (versions: readonly PillarVersion[]) =>
  versions.map(({ tick, op, name, pillarenv, value }) => [tick, op, name, pillarenv, value]);
const readChangedKeys = async (store: EstateStore, tick: number) => {
  const { incarnation } = (await h.takeSnapshot(store)).clock;
  const { changed } = await h.takeSnapshot(store, { since: { incarnation, tick } });
  return changed === 'all' ? 'all' : [...changed].sort();
};
/** Written in tick 1: master m1 with minions a and b, and m2 with none. */
const fleet = [h.putMaster('m1'), h.putMaster('m2'), h.putMinion('m1', 'a'), h.putMinion('m1', 'b')];

export function testHistory(create: h.CreateHarness): void {
  test("lists deleted pillars until they are restored, and finds a version's predecessor", async () => {
    await h.withStore(create, async (store) => {
      const createdTick = await h.writeTick(store, ...['a', 'b', 'c', 'd'].map((pid) => h.createPillar(pid)));
      const deletedTick = await h.writeTick(store, ...['a', 'b', 'd'].map((pid) => h.deletePillar(pid)));
      const restoredTick = await h.writeTick(store, restore('b', deletedTick));
      const list = async (after?: string, name?: string) => {
        const { rows, next } = await store.listDeleted({ name }, { after, limit: 2 });
        return [rows.map(({ pid }) => pid), next];
      };
      assert.deepEqual(await list(), [['a'], 'b']);
      assert.deepEqual(await list('b'), [['d'], undefined]);
      assert.deepEqual(await list(undefined, 'd'), [['d'], undefined]);
      assert.equal((await store.getVersionBefore('b', restoredTick))?.tick, deletedTick);
      assert.equal(await store.getVersionBefore('b', createdTick), undefined);
    });
  });

  test('a moved pillar keeps its pid, and both scopes are reported as changed', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, ...fleet);
      await h.writeTick(store, h.createPillar('p1', { value: 1n }));
      const target = minionTarget('a', 'm1');
      assert.equal(await h.writeTick(store, move('p1', 2, 'q', 2n, target)), 3);
      const current = await store.getPillar('p1');
      assert.deepEqual(
        [
          current?.tgtType,
          current?.tgtId,
          current?.pillarenv,
          current?.name,
          current?.value,
          current?.tick,
          current?.createdBy,
        ],
        ['minion', 'a', target.pillarenv, 'q', 2n, 3, 'ada'],
      );
      assert.deepEqual(await readChangedKeys(store, 2), ['scope:base', `scope:${target.pillarenv}`]);
      assert.equal(await store.findPillar('root', 'root', 'p1', 'base'), undefined);
      assert.equal((await store.findPillar('minion', 'a', 'q', target.pillarenv))?.pid, 'p1');
      assert.deepEqual(summarizeVersions(await store.listVersions('p1')), [
        [2, 'create', 'p1', 'base', 1n],
        [3, 'move', 'q', target.pillarenv, 2n],
      ]);
      await h.writeTick(store, move('p1', 3, 'q', 2n));
      assert.equal((await store.findPillar('root', 'root', 'q', 'base'))?.tick, 4);
      await h.writeTick(store, h.createPillar('p2', { name: 'p1' }));
    });
  });

  test('refuses a move with a stale tick, a taken destination or a missing target, and changes nothing', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, ...fleet);
      await h.writeTick(store, h.createPillar('p1'), h.createPillar('p2'));
      const before = await h.dumpStore(store);
      const assertWriteRefused = (code: Parameters<typeof h.assertRefused>[1], ...mutations: Mutation[]) =>
        h.assertRefused(store.write(h.batch(mutations)), code);
      await assertWriteRefused('precondition_failed', move('p1', 1, 'x', 1n));
      await assertWriteRefused('already_exists', move('p1', 2, 'p2', 1n));
      await assertWriteRefused('not_found', move('never', 2, 'x', 1n));
      await assertWriteRefused('unknown_minion', move('p1', 2, 'x', 1n, minionTarget('a', 'm2')));
      await assertWriteRefused(
        'unknown_minion',
        move('p2', 2, 'x', 1n),
        move('p1', 2, 'x', 1n, minionTarget('c', 'm1')),
      );
      await assertWriteRefused('bad_request', move('p1', 2, 'x', 1n), h.deletePillar('p1'));
      assert.deepEqual(await h.dumpStore(store), before);
    });
  });

  test('a minion moves to another master with its pillars in one write, and cannot leave any behind', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, ...fleet);
      const from = minionTarget('a', 'm1');
      const to = minionTarget('a', 'm2');
      await h.writeTick(store, h.createPillar('p1', from), h.createPillar('p2', from));
      const deletion = { kind: 'minion.delete', master: 'm1', id: 'a', expect: 1 } as const;
      const partialMove = [h.putMinion('m2', 'a'), move('p1', 2, 'p1', 1n, to), deletion];
      await h.assertRefused(store.write(h.batch(partialMove)), 'conflict');
      await h.writeTick(store, ...partialMove.slice(0, 2), move('p2', 2, 'p2', 2n, to), deletion);
      assert.equal(await store.getMinion('m1', 'a'), undefined);
      assert.equal((await store.getMinion('m2', 'a'))?.tick, 3);
      const scopes = [from.pillarenv, to.pillarenv];
      const snapshot = await h.takeSnapshot(store, { scopes });
      assert.deepEqual(
        scopes.map((scope) => snapshot.scopes.get(scope)?.map(({ pid }) => pid)),
        [[], ['p1', 'p2']],
      );
      assert.deepEqual(
        await readChangedKeys(store, 2),
        ['minion:m1/a', 'minion:m2/a', ...scopes.map((scope) => `scope:${scope}`)].sort(),
      );
    });
  });

  test('restoring an earlier state creates a new version under the same pid, even for a deleted pillar', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, h.createPillar('p1', { value: 'old' }));
      await h.writeTick(store, h.updatePillar('p1', 'new'));
      await store.write(h.batch([restore('p1', 2)], [], { by: 'bob', atMs: h.NOW_MS + 5 }));
      await h.writeTick(store, h.deletePillar('p1'));
      await h.assertRefused(store.write(h.batch([restore('p1', 3)])), 'precondition_failed');
      await h.assertRefused(store.write(h.batch([restore('never', 3)])), 'not_found');
      await store.write(h.batch([restore('p1', 4, { name: 'q' })], [], { by: 'eve', atMs: h.NOW_MS + 9 }));
      assert.deepEqual(summarizeVersions(await store.listVersions('p1')), [
        [1, 'create', 'p1', 'base', 'old'],
        [2, 'update', 'p1', 'base', 'new'],
        [3, 'restore', 'p1', 'base', 'old'],
        [4, 'delete', 'p1', 'base', 'old'],
        [5, 'restore', 'q', 'base', 'old'],
      ]);
      const current = await store.getPillar('p1');
      assert.deepEqual(
        [current?.createdBy, current?.updatedBy, current?.createdAtMs, current?.updatedAtMs, current?.tick],
        ['ada', 'eve', h.NOW_MS, h.NOW_MS + 9, 5],
      );
      assert.deepEqual(await store.getVersion('p1'), { ...current, op: 'restore', purged: false });
      assert.deepEqual((await store.getVersion('p1', 2))?.value, 'new');
      assert.equal(await store.getVersion('p1', 6), undefined);
      assert.equal(await store.getVersion('never'), undefined);
      await h.writeTick(store, h.deletePillar('p1'), h.createPillar('p2', { name: 'q' }));
      await h.assertRefused(store.write(h.batch([restore('p1', 6, { name: 'q' })])), 'already_exists');
      assert.deepEqual(await readChangedKeys(store, 4), ['scope:base']);
    });
  });

  test('a purge removes the pillar and its history, and nothing else', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, h.createPillar('p1', { value: 'exposed' }), h.createPillar('p2'));
      await h.writeTick(store, h.updatePillar('p1', 'exposed-2'));
      await h.writeTick(store, h.deletePillar('p2'));
      await h.assertRefused(store.write(h.batch([purge('p1', 1)])), 'precondition_failed');
      await h.writeTick(store, purge('p1', 2));
      assert.deepEqual(await readChangedKeys(store, 3), ['scope:base']);
      assert.equal(await store.getPillar('p1'), undefined);
      assert.deepEqual(await store.listVersions('p1'), []);
      assert.equal((await store.listVersions('p2')).length, 2);
      await h.assertRefused(store.write(h.batch([purge('p1')])), 'not_found');
      await h.assertRefused(store.write(h.batch([restore('p1', 2)])), 'not_found');
      await h.writeTick(store, purge('p2'), h.createPillar('p3', { name: 'p1' }));
      assert.deepEqual(await store.listVersions('p2'), []);
    });
  });

  test('refuses a batch that requires an unchanged scope if the scope changed or its changes were trimmed', async () => {
    const options = { changeTicksKept: 4 };
    await h.withStore(
      create,
      async (store) => {
        await h.writeTick(store, ...fleet);
        await h.writeTick(store, h.createPillar('p1'));
        await h.writeTick(store, h.createPillar('p2', minionTarget('a', 'm1')));
        const writeIfUnchanged = (since: number) =>
          store.write(h.batch([requireUnchanged(since), h.updatePillar('p1', BigInt(since))]));
        await h.assertRefused(writeIfUnchanged(1), 'precondition_failed');
        await h.assertRefused(writeIfUnchanged(99), 'precondition_failed');
        assert.equal((await writeIfUnchanged(2)).clock.tick, 4);
        await h.assertRefused(writeIfUnchanged(3), 'precondition_failed');
        const outcomes = await Promise.allSettled([
          writeIfUnchanged(4),
          writeIfUnchanged(4),
          writeIfUnchanged(4),
        ]);
        h.assertOneWins(outcomes, 'precondition_failed');
        for (let i = 0; i < 6; i++) await h.writeTick(store, h.updatePillar('p2', BigInt(i)));
        await h.assertRefused(writeIfUnchanged(5), 'precondition_failed', 'too long ago');
      },
      options,
    );
  });

  test("a scope's history has every pillar that was ever in it, without values", async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, ...fleet);
      await h.writeTick(
        store,
        h.createPillar('p1'),
        h.createPillar('p2'),
        h.createPillar('p3', minionTarget('b', 'm1')),
      );
      await h.writeTick(store, move('p1', 2, 'p1', 1n, minionTarget('a', 'm1')));
      await h.writeTick(store, h.deletePillar('p2'));
      const page = { at: 0, after: undefined, limit: 9 };
      const readHistory = async (scope: string, pids?: string[]) => {
        const result = await store.readScopePage(scope, { ...page, pids });
        return result.marks.map(({ pid, tick, op }) => [pid, tick, op]);
      };
      const p1 = [
        ['p1', 2, 'create'],
        ['p1', 3, 'move'],
      ];
      const p2 = [
        ['p2', 2, 'create'],
        ['p2', 4, 'delete'],
      ];
      assert.deepEqual(await readHistory('base'), [...p1, ...p2]);
      assert.deepEqual(await readHistory('base', ['p2', 'p3']), p2);
      assert.deepEqual(await readHistory(minionTarget('a', 'm1').pillarenv), p1);
      assert.deepEqual(await readHistory('nowhere'), []);
      const pidsSince = await Promise.all([2, 3, 4].map((tick) => store.listScopePids('base', tick)));
      assert.deepEqual(pidsSince, [['p1', 'p2'], ['p2'], []]);
      const { clock, historyFloor, marks } = await store.readScopePage('base', { ...page, pids: ['p2'] });
      assert.deepEqual([clock, historyFloor.tick], [(await h.takeSnapshot(store)).clock, 0]);
      assert.deepEqual(marks[1], {
        pid: 'p2',
        tick: 4,
        op: 'delete',
        purged: false,
        pillarenv: 'base',
        name: 'p2',
        tgtType: 'root',
        tgtId: 'root',
        isSecret: false,
        updatedAtMs: h.NOW_MS,
      });
    });
  });

  test("reads a scope's history in pages, with three versions of each pillar", async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, ...fleet);
      await h.writeTick(store, h.createPillar('p1'), h.createPillar('p2'), h.createPillar('p3'));
      for (let i = 0; i < 40; i++)
        await store.write(h.batch([h.updatePillar('p1', BigInt(i))], [], { atMs: h.NOW_MS + i + 1 }));
      await store.write(h.batch([h.deletePillar('p2')], [], { atMs: h.NOW_MS + 50 }));
      const readPage = async (after: string | undefined, limit = 2, pids?: string[], at = 20) => {
        const page = await store.readScopePage('base', { pids, at, after, limit });
        return [page.marks.map(({ pid, tick, op }) => `${pid}@${tick} ${op}`), page.next];
      };
      const p1 = ['p1@2 create', 'p1@20 update', 'p1@42 update'];
      const p2 = ['p2@2 create', 'p2@43 delete'];
      assert.deepEqual(await readPage(undefined), [[...p1, ...p2], 'p2']);
      assert.deepEqual(await readPage('p2'), [['p3@2 create'], undefined]);
      assert.deepEqual(await readPage(undefined, 1), [p1, 'p1']);
      assert.deepEqual(await readPage('p1', 9, ['p1', 'p2']), [p2, undefined]);
      assert.deepEqual(await readPage(undefined, 9, ['p1'], 1), [['p1@2 create', 'p1@42 update'], undefined]);
      const page = await store.readScopePage('base', { pids: undefined, at: 20, after: undefined, limit: 9 });
      assert.deepEqual([page.clock, page.historyFloor.tick], [(await h.takeSnapshot(store)).clock, 0]);
      const findChangeAfter = async (ms: number, pids?: string[]) =>
        (await store.findScopeChange('base', { pids, afterMs: h.NOW_MS + ms })).tick;
      assert.deepEqual(
        [
          await findChangeAfter(-1),
          await findChangeAfter(0),
          await findChangeAfter(7),
          await findChangeAfter(7, ['p2', 'p3']),
          await findChangeAfter(50),
        ],
        [2, 3, 10, 43, undefined],
      );
      assert.equal((await store.findScopeChange('nowhere', { pids: undefined, afterMs: 0 })).tick, undefined);
    });
  });
}
