import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EstateStore, PillarVersion } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';
import { fromPlain } from '@colonnade/value';

const SEALED = fromPlain({ $enc: 'sealed' });
const EXPOSED = 'a-password-in-the-clear';

const toSecret = (pid: string, expectTick?: number) =>
  ({ kind: 'pillar.update', pid, expectTick, value: SEALED, isSecret: true }) as const;
const purge = (pid: string) => ({ kind: 'pillar.purgeHistory', pid }) as const;

/** Returns the value of each version, with `-` for purged ones. */
async function listValues(store: EstateStore, pid: string): Promise<unknown[]> {
  const versions = await store.listVersions(pid);
  for (const { purged, value } of versions) if (purged) assert.equal(value, null);
  return versions.map(({ purged, value }: PillarVersion) => (purged ? '-' : value));
}

export function testPurging(create: h.CreateHarness): void {
  test('a plain pillar that becomes a secret loses the plain values of its history, and nothing else', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, h.createPillar('p1', { value: EXPOSED }), h.createPillar('p2'));
      await h.writeTick(store, h.updatePillar('p1', `${EXPOSED}-2`));
      const before = await store.listVersions('p1');
      const tick = await h.writeTick(store, toSecret('p1', 2));
      assert.deepEqual(await listValues(store, 'p1'), ['-', '-', SEALED]);
      const after = await store.listVersions('p1');
      assert.deepEqual(
        after.slice(0, 2),
        before.map((version) => ({ ...version, value: null, purged: true })),
      );
      assert.deepEqual(
        [(await store.getPillar('p1'))?.isSecret, (await store.getPillar('p1'))?.tick],
        [true, tick],
      );
      assert.deepEqual(await listValues(store, 'p2'), [fromPlain({ of: 'p2' })]);
      assert.ok(!JSON.stringify(await h.dumpStore(store), h.bigintReplacer).includes(EXPOSED));
    });
  });

  test('encrypted versions stay encrypted in the history after later changes', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, h.createPillar('p1', { value: SEALED, isSecret: true }));
      await h.writeTick(store, h.updatePillar('p1', 1n));
      await h.writeTick(store, toSecret('p1'));
      await h.writeTick(store, toSecret('p1'));
      assert.deepEqual(await listValues(store, 'p1'), [SEALED, '-', SEALED, SEALED]);
    });
  });

  test('a refused change purges nothing', async () => {
    await h.withStore(create, async (store) => {
      const tick = await h.writeTick(store, h.createPillar('p1', { value: 1n }));
      await h.assertRefused(store.write(h.batch([toSecret('p1', tick + 5)])), 'precondition_failed');
      const failingBatch = h.batch([toSecret('p1'), h.deletePillar('p2')]);
      await h.assertRefused(store.write(failingBatch), 'not_found');
      assert.deepEqual(await listValues(store, 'p1'), [1n]);
    });
  });

  test('purging the history erases every value except the current one, and works for deleted pillars', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, h.createPillar('p1', { value: EXPOSED }), h.createPillar('p2', { value: 1n }));
      await h.writeTick(store, h.updatePillar('p2', 2n));
      await h.writeTick(store, h.deletePillar('p1'));
      const { tick } = await h.takeSnapshot(store).then(({ clock }) => clock);
      assert.equal(await h.writeTick(store, purge('p1'), purge('p2')), tick + 1);
      assert.deepEqual(await listValues(store, 'p1'), ['-', '-']);
      assert.deepEqual(await listValues(store, 'p2'), ['-', 2n]);
      assert.deepEqual([(await store.getPillar('p2'))?.value, (await store.getPillar('p2'))?.tick], [2n, 2]);
      assert.deepEqual(
        (await store.listVersions('p1')).map(({ op }) => op),
        ['create', 'delete'],
      );
      await h.writeTick(store, purge('p1'));
      await h.assertRefused(store.write(h.batch([purge('never')])), 'not_found');
    });
  });
}
