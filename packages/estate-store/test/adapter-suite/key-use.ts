import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EstateStore, RewrapProgress, SealedRow } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';
import { fromPlain, type Value } from '@colonnade/value';

/** A fake encrypted value that is realistic enough for the store. */
export const fakeSealedValue = (kid: string, wrap: string): Value =>
  fromPlain({ $enc: { v: 1, alg: 'A256GCM', kid, ct_b64: 'AAAA', dek_wrapped_b64: wrap } });

const createSecret = (pid: string, value: Value) => h.createPillar(pid, { value, isSecret: true });
const reseal = (pid: string, value: Value) =>
  ({ kind: 'pillar.update', pid, value, isSecret: true, expectTick: undefined }) as const;

const readKeyUse = async (store: EstateStore) => Object.fromEntries(await store.countKeyUse());

async function listAllSealed(store: EstateStore, kid: string, limit = 2): Promise<SealedRow[]> {
  const rows: SealedRow[] = [];
  for (let after: string | undefined; ;) {
    const page = await store.listSealed(kid, { after, limit });
    rows.push(...page.rows);
    after = page.next;
    if (after === undefined) return rows;
  }
}

/** Rewraps all values encrypted with one kid, as pillar-api does. */
async function rewrapAll(store: EstateStore, from: string, to: string): Promise<number> {
  let swapped = 0;
  for (let after: string | undefined; ;) {
    const page = await store.listSealed(from, { after, limit: 3 });
    const swaps = page.rows.map(({ pid, value }) => ({ pid, from: value, to: rewrapValue(value, to) }));
    swapped += await store.swapSealed(swaps);
    after = page.next;
    if (after === undefined) return swapped;
  }
}

function rewrapValue(value: Value, kid: string): Value {
  const { $enc } = value as { $enc: { [field: string]: Value } };
  return { $enc: { ...$enc, kid, dek_wrapped_b64: `${String($enc.dek_wrapped_b64)}+` } };
}

export function testKeyUse(create: h.CreateHarness): void {
  test('counts key use across pillars, their versions and staged imports', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(
        store,
        createSecret('p1', fakeSealedValue('k1', 'a')),
        createSecret('p2', fakeSealedValue('k1', 'b')),
        h.createPillar('p3'),
      );
      await h.writeTick(store, reseal('p1', fakeSealedValue('k2', 'c')));
      await h.writeTick(store, h.deletePillar('p2'));
      // k1: one version of p1, and the creation and deletion of p2. k2: the current p1 and its version.
      assert.deepEqual(await readKeyUse(store), { k1: 3, k2: 2 });
      await store.stageImport('i1', [
        createSecret('p4', fakeSealedValue('k1', 'd')) as never,
        h.putMaster('m1') as never,
      ]);
      assert.deepEqual(await readKeyUse(store), { k1: 4, k2: 2 });
      await store.dropImport('i1');
      await h.writeTick(store, { kind: 'pillar.purgeHistory', pid: 'p1' });
      await h.writeTick(store, { kind: 'pillar.purge', pid: 'p2', expectTick: undefined });
      assert.deepEqual(await readKeyUse(store), { k2: 2 });
      await h.writeTick(store, h.updatePillar('p1', 1n));
      assert.deepEqual(await readKeyUse(store), { k2: 1 });
    });
  });

  test('lists every value encrypted with a key, in pages', async () => {
    await h.withStore(create, async (store) => {
      const pids = Array.from({ length: 7 }, (_, i) => `p${i}`);
      await h.writeTick(store, ...pids.map((pid) => createSecret(pid, fakeSealedValue('k1', pid))));
      for (const pid of pids.slice(0, 3))
        await h.writeTick(store, reseal(pid, fakeSealedValue('k1', `${pid}'`)));
      await h.writeTick(store, h.deletePillar('p6'));
      const rows = await listAllSealed(store, 'k1');
      const wraps = rows.map(
        ({ value }) => (value as { $enc: { dek_wrapped_b64: string } }).$enc.dek_wrapped_b64,
      );
      assert.deepEqual([...new Set(wraps)].sort(), [...pids, "p0'", "p1'", "p2'"].sort());
      const place = { tgtType: 'root', tgtId: 'root', pillarenv: 'base', name: 'p0' };
      assert.deepEqual(rows[0], { pid: 'p0', ...place, value: fakeSealedValue('k1', "p0'") });
      assert.deepEqual(await listAllSealed(store, 'k2'), []);
      await h.assertRefused(store.listSealed('k1', { after: 'nowhere', limit: 2 }), 'bad_request');
    });
  });

  test('a page holds fewer values when they are large', async () => {
    await h.withStore(create, async (store) => {
      const large = 'x'.repeat(400_000);
      for (let i = 0; i < 4; i++)
        await h.writeTick(store, createSecret(`p${i}`, fakeSealedValue('k1', large + i)));
      const page = await store.listSealed('k1', { after: undefined, limit: 10 });
      assert.equal(page.rows.length, 2);
      assert.equal((await listAllSealed(store, 'k1', 10)).length, 8);
    });
  });

  test('a rewrap changes the value and its history, but makes no tick, event or change key', async () => {
    await h.withStore(create, async (store, harness) => {
      await store.write(h.batch([createSecret('p1', fakeSealedValue('k1', 'a'))], [h.event({ of: 'p1' })]));
      await h.writeTick(store, reseal('p1', fakeSealedValue('k1', 'b')));
      await h.writeTick(
        store,
        createSecret('p2', fakeSealedValue('k1', 'c')),
        h.createPillar('p3', { value: 'k1' }),
      );
      await h.writeTick(store, h.deletePillar('p2'));
      await using reader = await harness.openReader();
      const since = (await h.takeSnapshot(reader)).clock;
      const before = await h.dumpStore(store);
      assert.equal(await rewrapAll(store, 'k1', 'k2'), 3);
      assert.deepEqual(await readKeyUse(store), { k2: 5 });
      assert.deepEqual((await h.takeSnapshot(reader, { since })).changed, []);
      const expected = JSON.parse(
        JSON.stringify(before, h.bigintReplacer)
          .replaceAll('"kid":"k1"', '"kid":"k2"')
          .replaceAll(/"dek_wrapped_b64":"([a-c])"/gu, '"dek_wrapped_b64":"$1+"'),
      );
      assert.deepEqual(JSON.parse(JSON.stringify(await h.dumpStore(store), h.bigintReplacer)), expected);
      assert.deepEqual((await store.getVersion('p2'))?.value, fakeSealedValue('k2', 'c+'));
    });
  });

  test('a swap skips a value that has changed since it was read', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, createSecret('p1', fakeSealedValue('k1', 'a')));
      const [row] = await listAllSealed(store, 'k1');
      await h.writeTick(store, reseal('p1', fakeSealedValue('k1', 'b')));
      const swap = { pid: 'p1', from: row?.value ?? null, to: fakeSealedValue('k2', 'a+') };
      // The version still has the old value, but the pillar does not.
      assert.equal(await store.swapSealed([swap]), 1);
      assert.deepEqual((await store.getPillar('p1'))?.value, fakeSealedValue('k1', 'b'));
      assert.equal(await store.swapSealed([swap]), 0);
      const others = [
        { ...swap, pid: 'p9', from: fakeSealedValue('k1', 'b') },
        { ...swap, from: fakeSealedValue('k1', 'c') },
      ];
      assert.equal(await store.swapSealed(others), 0);
      assert.deepEqual(await readKeyUse(store), { k1: 2, k2: 1 });
    });
  });

  test("swaps each version's own value, even one that BSON cannot hold", async () => {
    await h.withStore(create, async (store) => {
      const buildNonBsonValue = (wrap: string): Value =>
        Object.assign(fakeSealedValue('k1', wrap) as object, { $ref: wrap });
      const values = [
        fakeSealedValue('k1', 'a'),
        buildNonBsonValue('b'),
        buildNonBsonValue('c'),
        fakeSealedValue('k1', 'd'),
      ] as const;
      await h.writeTick(store, createSecret('p1', values[0]), createSecret('p2', values[0]));
      for (const value of values.slice(1)) await h.writeTick(store, reseal('p1', value));
      const swaps = [
        { pid: 'p1', from: values[1], to: buildNonBsonValue('b+') },
        { pid: 'p1', from: values[0], to: fakeSealedValue('k2', 'a+') },
        { pid: 'p2', from: values[3], to: fakeSealedValue('k2', 'd+') },
      ];
      assert.equal(await store.swapSealed(swaps), 2);
      const listValues = async (pid: string) => (await store.listVersions(pid)).map(({ value }) => value);
      assert.deepEqual(await listValues('p1'), [
        fakeSealedValue('k2', 'a+'),
        buildNonBsonValue('b+'),
        values[2],
        values[3],
      ]);
      assert.deepEqual(await listValues('p2'), [values[0]]);
    });
  });

  test('a key can be closed only when it is unused, and cannot be used afterward', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(
        store,
        createSecret('p1', fakeSealedValue('k1', 'a')),
        createSecret('p2', fakeSealedValue('k2', 'b')),
      );
      await h.assertRefused(store.closeKids(['k1']), 'conflict');
      assert.deepEqual(await store.readClosedKids(), []);
      await rewrapAll(store, 'k1', 'k2');
      await store.closeKids(['k1']);
      assert.deepEqual(await store.readClosedKids(), ['k1']);
      const before = await h.dumpStore(store);
      const tick = (await store.getPillar('p1'))?.tick ?? 0;
      const place = { tgtType: 'root', tgtId: 'root', pillarenv: 'base', name: 'other' } as const;
      const value = fakeSealedValue('k1', 'late');
      for (const mutation of [
        createSecret('p3', value),
        reseal('p1', value),
        { kind: 'pillar.move', pid: 'p1', expectTick: tick, place, value } as const,
        {
          kind: 'pillar.restore',
          expectTick: tick,
          record: { pid: 'p1', ...place, value, isSecret: true },
        } as const,
      ])
        await h.assertRefused(store.write(h.batch([mutation])), 'conflict', mutation.kind);
      await store.stageImport('i1', [createSecret('p4', value) as never]);
      const importBatch = { changes: 1, by: 'ada', atMs: h.NOW_MS, events: [] };
      await h.assertRefused(store.applyImport('i1', importBatch), 'conflict');
      await store.dropImport('i1');
      assert.deepEqual(await h.dumpStore(store), before);
      await h.writeTick(store, createSecret('p3', fakeSealedValue('k2', 'c')));
      await store.closeKids([]);
      await h.writeTick(store, reseal('p1', value));
      assert.deepEqual(await readKeyUse(store), { k1: 2, k2: 5 });
    });
  });

  test('a staged value prevents closing its key', async () => {
    await h.withStore(create, async (store) => {
      await store.stageImport('i1', [createSecret('p1', fakeSealedValue('k1', 'a')) as never]);
      await h.assertRefused(store.closeKids(['k1']), 'conflict');
      await store.dropImport('i1');
      await store.closeKids(['k1']);
    });
  });

  test('when a write races with closing its key, one of them is refused', async () => {
    await using harness = await create();
    await using firstStore = await harness.openStore();
    await using secondStore = await harness.openStore();
    for (let i = 0; i < 10; i++) {
      const kid = `k${i}`;
      const outcomes = await Promise.allSettled([
        firstStore.write(h.batch([createSecret(`p${i}`, fakeSealedValue(kid, 'a'))])),
        secondStore.closeKids([...(await secondStore.readClosedKids()), kid]),
      ]);
      const winner = h.assertOneWins(outcomes, 'conflict');
      assert.equal((await firstStore.countKeyUse()).get(kid) ?? 0, winner === 0 ? 2 : 0);
    }
  });

  test('rewrap progress survives a restart', async () => {
    await using harness = await create();
    const times = { startedAtMs: h.NOW_MS, updatedAtMs: h.NOW_MS + 1, finishedAtMs: undefined };
    const progress: RewrapProgress = {
      key: 'pillars',
      kid: 'k2',
      by: 'ada',
      rewrapped: 3,
      failed: 1,
      left: 1,
      ...times,
    };
    {
      await using store = await harness.openStore();
      assert.equal(await store.readRewrap(), undefined);
      await store.writeRewrap({ ...progress, rewrapped: 1 });
      await store.writeRewrap(progress);
    }
    await using store = await harness.openStore();
    assert.deepEqual(await store.readRewrap(), progress);
    const finished = { ...progress, finishedAtMs: h.NOW_MS + 2 };
    await store.writeRewrap(finished);
    assert.deepEqual(await store.readRewrap(), finished);
  });
}
