import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EstateStore, EstateView, EstateViewRowByTable, ImportChange } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';
import { parseValue } from '@colonnade/value';

const SCHEMA = parseValue('{"$ref":"#/$defs/a","$defs":{"a":{"minimum":1.0,"maximum":9223372036854775807}}}');
const TYPES = parseValue(
  '[{"type":"order.placed","schema":{"$ref":"#/$defs/a","$defs":{"a":{"minimum":1.0}}}}]',
);
const FACTS = parseValue('{"$os":"Debian","cpus":2,"load":1.0}');

type TaskCopyChange = Extract<ImportChange, { kind: 'task.copy' }>;
const copyTask = (id: string, overrides: Partial<TaskCopyChange['record']> = {}): TaskCopyChange => {
  const targets = { minions: [{ master: 'm1', id: 'gone' }], collections: [] };
  const times = { expiresAtMs: undefined, endedAtMs: undefined };
  return {
    kind: 'task.copy',
    record: { id, templateId: 't1', state: 'running', ...targets, ...times, ...overrides },
  };
};
const putInventory = (id: string): ImportChange => ({
  kind: 'inventory.put',
  expect: 'absent',
  record: { master: 'm1', id, facts: FACTS },
});
const createTaskPillar = (pid: string, id: string) =>
  h.createPillar(pid, { tgtType: 'task', tgtId: id, pillarenv: `task:${id}` });
const ENDED = { state: 'failed', endedAtMs: h.NOW_MS - 5 } as const;

async function apply(store: EstateStore, id: string, ...rawChanges: readonly unknown[]) {
  const changes = rawChanges as ImportChange[];
  await store.stageImport(id, changes);
  const batch = { changes: changes.length, by: 'bob', atMs: h.NOW_MS, events: [] };
  return (await store.applyImport(id, batch)).clock.tick;
}

async function readAll<K extends keyof EstateViewRowByTable>(
  view: EstateView,
  table: K,
): Promise<EstateViewRowByTable[K][]> {
  const rows: EstateViewRowByTable[K][] = [];
  for await (const page of view.pages(table)) rows.push(...page);
  return rows;
}

export function testTaskImports(create: h.CreateHarness): void {
  test('imports templates, inventories and tasks in any state, and a view shows them', async () => {
    await h.withStore(create, async (store, harness) => {
      await using reader = await harness.openReader();
      const { clock: since } = await h.takeSnapshot(reader);
      const expiresAtMs = h.NOW_MS + 60_000;
      const tick = await apply(
        store,
        'i',
        createTaskPillar('p1', 'k1'),
        createTaskPillar('p2', 'k2'),
        h.createPillar('p3', { tgtType: 'task_tpl', tgtId: 't1', pillarenv: 'task_tpl:t1;user:eve' }),
        h.putMaster('m1'),
        h.putMinion('m1', 'web1'),
        putInventory('web1'),
        putInventory('web2'),
        h.putTemplate('t1', { schema: SCHEMA }),
        copyTask('k1', { expiresAtMs }),
        copyTask('k2', ENDED),
        copyTask('k3', { ...ENDED, templateId: 'gone' }),
      );
      const writeMetadata = {
        createdBy: 'bob',
        updatedBy: 'bob',
        createdAtMs: h.NOW_MS,
        updatedAtMs: h.NOW_MS,
        tick,
      };
      await using view = await store.openView();
      assert.deepEqual(await readAll(view, 'templates'), [
        { id: 't1', name: 't1', schema: SCHEMA, ...writeMetadata },
      ]);
      const tasks = await readAll(view, 'tasks');
      assert.deepEqual(
        tasks.map(({ id, templateId, state, endedAtMs }) => [id, templateId, state, endedAtMs]),
        [
          ['k1', 't1', 'running', undefined],
          ['k2', 't1', 'failed', ENDED.endedAtMs],
          ['k3', 'gone', 'failed', ENDED.endedAtMs],
        ],
      );
      assert.deepEqual(tasks[0], { ...copyTask('k1', { expiresAtMs }).record, ...writeMetadata });
      assert.deepEqual(
        (await readAll(view, 'inventories')).map(({ id, facts, accepted }) => [id, facts, accepted]),
        [
          ['web1', FACTS, true],
          ['web2', FACTS, false],
        ],
      );
      const snapshot = await h.takeSnapshot(reader, {
        since,
        scopes: ['task:k1', 'task:k2'],
        tasks: ['k1', 'k2'],
      });
      for (const key of ['task:k1', 'scope:task:k1', 'task:k2'] as const)
        assert.ok(snapshot.changed.includes(key));
      assert.deepEqual(
        [...snapshot.scopes.values()].map((rows) => rows.map(({ pid }) => pid)),
        [['p1'], ['p2']],
      );
      assert.equal(snapshot.tasks.get('k2')?.state, 'failed');
    });
  });

  test("an import can advance an existing task's state, and an invalid one changes nothing", async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, h.putMaster('m1'), h.putTemplate('t1'));
      await apply(store, 'i', copyTask('k1'), copyTask('k2', ENDED), createTaskPillar('p2', 'k2'));
      const setState = { kind: 'task.setState', id: 'k1', expectTick: undefined, state: 'succeeded' };
      await apply(store, 'on', setState);
      assert.equal((await store.getTask('k1'))?.state, 'succeeded');
      const before = await h.dumpStore(store);
      const cases: [why: string, change: unknown, code: Parameters<typeof h.assertRefused>[1]][] = [
        ['made meanwhile', copyTask('k1'), 'precondition_failed'],
        ['backwards', { ...setState, id: 'k2', state: 'running' }, 'conflict'],
        ['changed meanwhile', { ...setState, expectTick: 1 }, 'precondition_failed'],
        ['no template', copyTask('k3', { templateId: 'gone' }), 'not_found'],
        ['an end that is none', copyTask('k3', { endedAtMs: 5 }), 'bad_request'],
        ['no end', copyTask('k3', { state: 'failed' }), 'bad_request'],
        ['for nobody', copyTask('k3', { minions: [] }), 'bad_request'],
        ['of a task that had ended', createTaskPillar('p3', 'k2'), 'conflict'],
        ['template made meanwhile', h.putTemplate('t1'), 'precondition_failed'],
      ];
      for (const [label, change, code] of cases) {
        await h.assertRefused(apply(store, label, h.createPillar(`fine ${label}`), change), code, label);
        assert.deepEqual(await h.dumpStore(store), before, label);
        assert.equal(await store.getTask('k3'), undefined, label);
      }
    });
  });

  test('imports services, and a view shows them', async () => {
    await h.withStore(create, async (store) => {
      const service = (id: string, expect: number | 'absent', enrolmentIds: readonly string[] = []) => {
        return { kind: 'service.put', expect, record: { id, types: TYPES, enrolmentIds } };
      };
      const first = await apply(store, 'i', service('shop', 'absent'), service('mill', 'absent'));
      await apply(store, 'on', service('shop', first, ['enrolment-00000001']));
      await using view = await store.openView();
      assert.deepEqual(
        (await readAll(view, 'services')).map(({ id, types, enrolmentIds }) => [id, types, enrolmentIds]),
        [
          ['mill', TYPES, []],
          ['shop', TYPES, ['enrolment-00000001']],
        ],
      );
      const before = await h.dumpStore(store);
      for (const expect of ['absent', first] as const)
        await h.assertRefused(
          apply(store, `${expect}`, h.createPillar('fine'), service('shop', expect)),
          'precondition_failed',
        );
      assert.deepEqual(await h.dumpStore(store), before);
    });
  });
}
