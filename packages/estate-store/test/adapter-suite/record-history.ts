import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import type { EstateStore, RecordsWithHistory } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';

/** Summarizes each state as its first tick, its end and one field. */
async function summarizeStates<T extends keyof RecordsWithHistory>(
  store: EstateStore,
  table: T,
  key: string,
  field: keyof RecordsWithHistory[T],
) {
  const states = await store.readStates(table, key);
  return states.map(({ record, end }) => [record.tick, end?.tick, record[field]]);
}

export function testRecordHistory(create: h.CreateHarness): void {
  test("a view lists a table's states over several pages, as they were when it was opened", async () => {
    await h.withStore(create, async (store) => {
      const ids = Array.from({ length: LIMITS.pageRows + 2 }, (_, i) => `web${1000 + i}`);
      const putAll = async (expect: number | 'absent') => {
        const changes = ids.map((id) => ({ ...h.putMinion('m', id), expect }));
        while (changes.length > 0) await store.stageImport('i', changes.splice(0, LIMITS.importStageRows));
        await store.applyImport('i', { changes: ids.length, by: 'ada', atMs: h.NOW_MS, events: [] });
      };
      await h.writeTick(store, h.putMaster('m'), h.putCollection('a'));
      await putAll('absent');
      await putAll(2);
      await using view = await store.openView();
      await h.writeTick(store, { kind: 'minion.delete', master: 'm', id: 'web1000', expect: 3 });
      const list = async (since: number) =>
        (await view.listStatesSince('minions', since)).map(({ record, end }) => `${record.id} ${end?.tick}`);
      const current = ids.map((id) => `${id} undefined`);
      assert.deepEqual(await list(2), [...ids.map((id) => `${id} 3`), ...current]);
      assert.deepEqual(await list(3), current);
    });
  });

  test('keeps former memberships and their reasons across changes, rules, imports and a deletion', async () => {
    await h.withStore(create, async (store) => {
      const start = [h.putMaster('m'), h.putCollection('a'), h.putCollection('b')];
      await h.writeTick(store, ...start, h.putMinion('m', 'web', ['a']), h.putMinion('m', 'web1'));
      assert.deepEqual(await summarizeStates(store, 'minions', 'm/web', 'collections'), [
        [1, undefined, ['a']],
      ]);
      const change = { ...h.putMinion('m', 'web'), expect: 1 };
      await store.write(h.batch([change], [], { by: 'bob', reason: 'Außer Dienst' }));
      const name = { master: 'm', id: 'web' };
      await h.writeTick(store, { kind: 'minion.ruled', ...name, expect: 2, collections: ['b'] });
      await store.stageImport('i', [{ ...h.putMinion('m', 'web', ['a']), expect: 3 }]);
      await store.applyImport('i', { changes: 1, by: 'ada', atMs: h.NOW_MS, events: [], reason: 'moved in' });
      await h.writeTick(store, { kind: 'minion.delete', ...name, expect: 4 });
      assert.deepEqual(await summarizeStates(store, 'minions', 'm/web', 'collections'), [
        [1, 2, ['a']],
        [2, 3, []],
        [3, 4, ['b']],
        [4, 5, ['b', 'a']],
      ]);
      const ends = (await store.readStates('minions', 'm/web')).map(({ end }) => end);
      assert.deepEqual(ends[0], { tick: 2, by: 'bob', atMs: h.NOW_MS, isDeleted: false });
      assert.equal(ends[3]?.isDeleted, true);
      assert.equal((await store.readStates('minions', 'm/web1')).length, 1);
      const reasons = await store.readReasons([1, 2, 4, 4]);
      assert.deepEqual(Object.fromEntries(reasons), { 2: 'Außer Dienst', 4: 'moved in' });
    });
  });

  test('keeps former collections and masters, without tokens, until they are too old', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(
        store,
        h.putMaster('m'),
        h.putCollection('a'),
        h.putCollection('b', { parentId: 'a' }),
      );
      const ownerChange = { ...h.putCollection('a', { owner: 'bob' }), expect: 1 };
      await h.writeTick(store, ownerChange, { ...h.putMaster('m', { envs: [] }), expect: 1 });
      await h.writeTick(store, { kind: 'collection.rule', id: 'b', expect: 2, rule: '{}' });
      const deletions = [
        { kind: 'collection.delete', id: 'b', expect: 3 },
        { kind: 'master.delete', id: 'm', expect: 2 },
      ] as const;
      await store.write(h.batch(deletions, [], { atMs: h.NOW_MS + 10 }));
      assert.deepEqual(await summarizeStates(store, 'collections', 'b', 'owner'), [
        [1, 2, 'ada'],
        [2, 3, 'bob'],
        [3, 4, 'bob'],
      ]);
      const [first] = await store.readStates('masters', 'm');
      assert.deepEqual(first?.record, { id: 'm', envs: ['prod'], onUnknownMinion: 'register', tick: 1 });
      const trim = (beforeMs?: number) => store.trimHistory({ keep: 1, beforeMs }, { after: undefined });
      assert.deepEqual(await trim(), { removed: 0, pids: [], next: undefined });
      assert.deepEqual(await trim(h.NOW_MS + 1), { removed: 4, pids: [], next: undefined });
      assert.deepEqual(await summarizeStates(store, 'masters', 'm', 'envs'), [[2, 4, []]]);
    });
  });
}
