import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EstateStore, EstateView, EstateViewRowByTable, ImportChange } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';
import { parseValue, stringifyCanonical } from '@colonnade/value';

const range = (length: number) => Array.from({ length }, (_, i) => i);
const asChanges = (...changes: readonly unknown[]) => changes as ImportChange[];

async function apply(
  store: EstateStore,
  id: string,
  changes: readonly ImportChange[],
  events = [h.event({})],
) {
  await store.stageImport(id, changes);
  return await store.applyImport(id, { changes: changes.length, by: 'bob', atMs: h.NOW_MS, events });
}

async function readAll<K extends keyof EstateViewRowByTable>(
  view: EstateView,
  table: K,
): Promise<EstateViewRowByTable[K][]> {
  const rows: EstateViewRowByTable[K][] = [];
  for await (const page of view.pages(table)) rows.push(...page);
  return rows;
}

async function readValueText(store: EstateStore, pid: string): Promise<string | undefined> {
  const pillar = await store.getPillar(pid);
  return pillar && stringifyCanonical(pillar.value);
}

export function testImports(create: h.CreateHarness): void {
  test("an import's last changes follow the staged ones, and can differ on a retry", async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, h.putMaster('m1'), h.putMinion('m1', 'w1', []));
      await store.stageImport('i', asChanges(h.putCollection('c')));
      const applyExpecting = (expect: number) => {
        const last = asChanges({ kind: 'minion.ruled', master: 'm1', id: 'w1', expect, collections: ['c'] });
        return store.applyImport('i', { changes: 1, last, by: 'bob', atMs: h.NOW_MS, events: [] });
      };
      await assert.rejects(applyExpecting(7), { code: 'precondition_failed' });
      assert.equal(await store.getCollection('c'), undefined);
      await applyExpecting(1);
      assert.deepEqual((await store.getMinion('m1', 'w1'))?.byRule, ['c']);
    });
  });

  test('staged changes are invisible, do not advance the clock, and are applied in one tick', async () => {
    await h.withStore(create, async (store, harness) => {
      await h.writeTick(store, h.createPillar('old', { name: 'old' }));
      const before = await h.dumpStore(store);
      const minion = { tgtType: 'minion', tgtId: 'w1', pillarenv: 'minion_id:w1;master:m1' } as const;
      const collection = { tgtType: 'collection', tgtId: 'c', pillarenv: 'collection:c;user:ada' } as const;
      // Stage the pillars first. Applying the import must still write them after their targets.
      await store.stageImport(
        'i',
        asChanges(
          h.createPillar('p1', minion),
          h.createPillar('p2', collection),
          h.updatePillar('old', 2n, 1),
        ),
      );
      await store.stageImport(
        'i',
        asChanges(
          h.putMaster('m1'),
          h.putCollection('c'),
          h.putCollection('d', { parentId: 'c' }),
          h.putMinion('m1', 'w1', ['d']),
        ),
      );
      assert.deepEqual(await h.dumpStore(store), before);
      await using reader = await harness.openReader();
      const { clock: since } = await h.takeSnapshot(reader);
      const events = [h.event({ n: 1n }), h.event({ n: 2n })];
      const { clock } = await store.applyImport('i', { changes: 7, by: 'bob', atMs: h.NOW_MS, events });
      assert.equal(clock.tick, since.tick + 1);
      const scopes = ['base', minion.pillarenv, collection.pillarenv];
      const snapshot = await h.takeSnapshot(reader, { since, scopes, minions: [{ master: 'm1', id: 'w1' }] });
      assert.deepEqual(snapshot.clock, clock);
      assert.deepEqual([...snapshot.changed].sort(), [
        'collections',
        'master:m1',
        'minion:m1/w1',
        ...scopes.map((scope) => `scope:${scope}`).sort(),
      ]);
      assert.deepEqual(
        scopes.map((scope) => snapshot.scopes.get(scope)?.map(({ pid, tick }) => [pid, tick])),
        [[['old', 2]], [['p1', 2]], [['p2', 2]]],
      );
      assert.deepEqual(snapshot.minions.get('m1/w1')?.collections, ['d']);
      const old = await store.getPillar('old');
      assert.deepEqual([old?.value, old?.createdBy, old?.updatedBy], [2n, 'ada', 'bob']);
      for (const [pid, ops] of [
        ['old', ['create', 'update']],
        ['p1', ['create']],
      ] as const) {
        const versions = await store.listVersions(pid);
        assert.deepEqual(
          versions.map(({ op }) => op),
          ops,
        );
        assert.deepEqual(
          { ...versions.at(-1), op: 0, purged: 0 },
          { ...(await store.getPillar(pid)), op: 0, purged: 0 },
        );
      }
      assert.deepEqual(
        (await store.readOutbox(10)).map(({ tick, index }) => [tick, index]),
        [
          [2, 0],
          [2, 1],
        ],
      );
      await h.assertRefused(
        store.applyImport('i', { changes: 7, by: 'bob', atMs: 1, events: [] }),
        'conflict',
      );
    });
  });

  test('staging preserves values exactly', async () => {
    await h.withStore(create, async (store) => {
      const texts = [
        '1',
        '1.0',
        '-0.0',
        '9223372036854775807',
        '"\\u0000é😀"',
        'null',
        '[]',
        '{}',
        '[[1,1.0,"x"],{"a":null}]',
        '{"$ref":1,"$id":2}',
        '{"_bsontype":"Long","__proto__":{"a":1}}',
        '{"a.b":1,"$x":[1.5]}',
      ];
      const changes = texts.map((text, i) => h.createPillar(`p${i}`, { value: parseValue(text) }));
      await apply(store, 'i', asChanges(...changes));
      for (const [i, text] of texts.entries()) {
        const canonical = stringifyCanonical(parseValue(text));
        assert.equal(await readValueText(store, `p${i}`), canonical);
        const newValue = parseValue(`[${text}]`);
        await apply(store, `again-${i}`, asChanges(h.updatePillar(`p${i}`, newValue)));
        assert.equal(await readValueText(store, `p${i}`), stringifyCanonical(newValue));
      }
    });
  });

  test('an outdated import changes nothing', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, h.createPillar('old'), h.putCollection('c'), h.putMaster('m1'));
      const staleCases: [why: string, change: unknown, code: Parameters<typeof h.assertRefused>[1]][] = [
        ['changed', h.updatePillar('old', 2n, 7), 'precondition_failed'],
        ['deleted', h.updatePillar('gone', 2n, 1), 'precondition_failed'],
        ['made', h.createPillar('new', { name: 'old' }), 'precondition_failed'],
        ['collection made', h.putCollection('c'), 'precondition_failed'],
        ['collection changed', { ...h.putCollection('c'), expect: 9 }, 'precondition_failed'],
        ['pid used', h.createPillar('old', { name: 'other' }), 'conflict'],
        [
          'no such minion',
          h.createPillar('new', { tgtType: 'minion', tgtId: 'w', pillarenv: 'minion_id:w;master:m1' }),
          'unknown_minion',
        ],
        [
          'no such collection',
          h.createPillar('new', { tgtType: 'collection', tgtId: 'x', pillarenv: 'collection:x;user:ada' }),
          'not_found',
        ],
        [
          'another owner',
          h.createPillar('new', { tgtType: 'collection', tgtId: 'c', pillarenv: 'collection:c;user:eve' }),
          'conflict',
        ],
      ];
      const before = await h.dumpStore(store);
      for (const [label, change, code] of staleCases) {
        const changes = asChanges(h.putMinion('m1', 'w9'), h.createPillar(`fine ${label}`), change);
        await h.assertRefused(apply(store, label, changes), code, label);
        assert.deepEqual(await h.dumpStore(store), before, label);
        await store.dropImport(label);
      }
      await store.stageImport('short', asChanges(h.createPillar('p1')));
      const miscountedApply = store.applyImport('short', { changes: 2, by: 'bob', atMs: 1, events: [] });
      await h.assertRefused(miscountedApply, 'conflict');
      await store.dropImport('short');
      await h.assertRefused(
        store.applyImport('short', { changes: 1, by: 'bob', atMs: 1, events: [] }),
        'conflict',
      );
      await h.assertRefused(
        store.stageImport('big', asChanges(...range(201).map((i) => h.createPillar(`b${i}`)))),
        'bad_request',
      );
      assert.deepEqual(await h.dumpStore(store), before);
    });
  });

  test('a sweep removes idle imports, but keeps active imports and applied changes', async () => {
    await h.withStore(create, async (store) => {
      for (let i = 0; i < 6; i++) {
        await store.stageImport('left', asChanges(...range(150).map((n) => h.createPillar(`l${i}-${n}`))));
      }
      await store.stageImport('other', asChanges(h.createPillar('p1')));
      assert.equal(await store.sweepImports(60_000), 0);
      assert.equal(await store.sweepImports(-60_000), 2);
      assert.equal(await store.sweepImports(-60_000), 0);
      await h.assertRefused(
        store.applyImport('other', { changes: 1, by: 'b', atMs: 1, events: [] }),
        'conflict',
      );
      await apply(store, 'left', asChanges(h.createPillar('l0-0')));
      assert.equal((await h.takeSnapshot(store, { scopes: ['base'] })).scopes.get('base')?.length, 1);
    });
  });

  test('a view stays consistent and ordered despite concurrent writes', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, h.putCollection('c2'), h.putCollection('c1'), h.putMaster('m1'));
      await h.writeTick(store, ...range(20).map((i) => h.putMinion('m1', `w${i}`, ['c1'])));
      await h.writeTick(
        store,
        ...range(250).map((i) => h.createPillar(`p${i}`, { name: `n${(i * 7) % 250}` })),
      );
      await using view = await store.openView();
      const pages = view.pages('pillars')[Symbol.asyncIterator]();
      const first = await pages.next();
      await h.writeTick(
        store,
        h.deletePillar('p249'),
        h.updatePillar('p248', 1n),
        h.createPillar('q', { name: 'n999' }),
        h.putCollection('c3'),
      );
      const rows = first.done ? [] : [...first.value];
      for (let page = await pages.next(); !page.done; page = await pages.next()) rows.push(...page.value);
      assert.deepEqual(
        rows.map(({ name }) => name),
        range(250)
          .map((i) => `n${i}`)
          .sort(),
      );
      assert.equal(
        rows.every(({ tick }) => tick === 3),
        true,
      );
      assert.deepEqual(
        (await readAll(view, 'collections')).map(({ id }) => id),
        ['c1', 'c2'],
      );
      assert.deepEqual(
        (await readAll(view, 'minions')).map(({ id }) => id),
        range(20)
          .map((i) => `w${i}`)
          .sort(),
      );
      assert.deepEqual(
        (await readAll(view, 'masters')).map(({ id }) => id),
        ['m1'],
      );
      assert.equal(view.clock.tick, 3);
    });
  });

  test('a search finds the matching pillars slice by slice', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, h.putCollection('c'));
      const value = (i: number) => parseValue(`{"port":${8000 + i},"host":"h${i}.example.org"}`);
      await h.writeTick(
        store,
        ...range(450).map((i) =>
          h.createPillar(`p${String(i).padStart(3, '0')}`, {
            name: `n${i}`,
            value: value(i),
            isSecret: i % 100 === 50,
          }),
        ),
      );
      const collectionPillar = h.createPillar('q', {
        tgtType: 'collection',
        tgtId: 'c',
        pillarenv: 'collection:c;user:ada',
        name: 'N.1',
      });
      await store.write(h.batch([collectionPillar], [], { by: 'eve', atMs: h.NOW_MS + 5000 }));
      const baseSearch = { tgtTypes: ['root', 'collection', 'minion'] } as const;
      const find = async (search: object, limit = 50) => {
        const pids: string[] = [];
        let after: string | undefined;
        for (let calls = 0; ; calls++) {
          assert.ok(calls < 500);
          const { rows, next } = await store.searchPillars({ ...baseSearch, ...search }, { after, limit });
          assert.ok(rows.length <= limit);
          pids.push(...rows.map(({ pid }) => pid));
          if (next === undefined) return pids;
          after = next;
        }
      };
      assert.equal((await find({})).length, 451);
      assert.deepEqual(await find({ name: 'n7' }), ['p007']);
      assert.deepEqual(await find({ namePrefix: 'n44' }, 3), ['p044', ...range(10).map((i) => `p44${i}`)]);
      assert.deepEqual(await find({ namePrefix: 'N.' }), ['q']);
      assert.deepEqual(await find({ namePrefix: 'N%' }), []);
      assert.deepEqual(await find({ nameContains: 'n.' }), ['q']);
      assert.deepEqual(await find({ namePrefix: 'n44', nameContains: '49' }), ['p449']);
      assert.deepEqual(await find({ value: '"port":8449' }), ['p449']);
      assert.deepEqual(await find({ value: '.org","port":8007' }), ['p007'], 'its keys are sorted');
      assert.deepEqual(await find({ value: '8007,"host"' }), []);
      assert.deepEqual(await find({ value: 'h50.example' }), [], 'a secret is never found by its value');
      assert.deepEqual(await find({ pillarenvs: ['collection:c;user:ada', 'x'] }), ['q']);
      const inScope = { ...baseSearch, pillarenvs: ['collection:c;user:ada'] };
      const { rows, next } = await store.searchPillars(inScope, { after: undefined, limit: 50 });
      assert.deepEqual([rows.length, next], [1, undefined], 'a scope is found without the slices before it');
      assert.equal((await find({ pillarenvs: ['base'], namePrefix: 'n44' }, 3)).length, 11);
      assert.deepEqual(await find({ pillarenvs: ['base'], value: '"port":8449' }), ['p449']);
      assert.deepEqual(await find({ tgtTypes: ['collection'] }), ['q']);
      assert.deepEqual([await find({ createdBy: 'eve' }), await find({ updatedBy: 'nobody' })], [['q'], []]);
      assert.deepEqual(await find({ sinceMs: h.NOW_MS + 5000 }), ['q']);
      assert.equal((await find({ untilMs: h.NOW_MS + 5000 })).length, 450);
      const names = ['db/key', 'db/key;env=a', 'db/key\u{10FFFF}', 'db/kez', 'db/ke'];
      await h.writeTick(store, ...names.map((name, i) => h.createPillar(`r${i}`, { name })));
      const byPath = { ...baseSearch, namePrefix: 'db/key' };
      const found = await store.searchPillars(byPath, { after: undefined, limit: 50 });
      assert.deepEqual([found.rows.length, found.next], [3, undefined], 'a path is found without slices');
      assert.deepEqual(await find(byPath, 1), ['r0', 'r1', 'r2']);
      assert.deepEqual(await find({ ...byPath, nameContains: 'ENV' }), ['r1']);
      await h.assertRefused(store.searchPillars(baseSearch, { after: undefined, limit: 501 }), 'bad_request');
    });
  });
}
