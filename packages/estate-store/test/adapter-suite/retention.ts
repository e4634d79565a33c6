import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EstateStore, RetentionPolicy } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';

const DAY_MS = 86_400_000;
const dayToMs = (day: number) => h.NOW_MS + day * DAY_MS;

/** Writes one version a day. */
async function writeDailyVersions(store: EstateStore, pid: string, days: number): Promise<void> {
  for (let day = 0; day < days; day++) {
    const mutation = day === 0 ? h.createPillar(pid, { value: 0n }) : h.updatePillar(pid, BigInt(day));
    await store.write(h.batch([mutation], [], { atMs: dayToMs(day) }));
  }
}

async function trimAll(store: EstateStore, retention: Partial<RetentionPolicy>): Promise<number> {
  let removed = 0;
  let after: string | undefined;
  for (let batches = 0; batches < 100; batches++) {
    const result = await store.trimHistory({ keep: undefined, beforeMs: undefined, ...retention }, { after });
    assert.ok(result.removed <= 200, 'a batch is small');
    removed += result.removed;
    if (result.next === undefined) return removed;
    after = result.next;
  }
  return assert.fail('it does not end');
}

const listValues = async (store: EstateStore, pid: string) =>
  (await store.listVersions(pid)).map(({ op, value }) => (op === 'delete' ? op : Number(value)));

export function testRetention(create: h.CreateHarness): void {
  test('retention by count keeps the newest versions, and retention by age keeps those current since the cutoff', async () => {
    await h.withStore(create, async (store) => {
      await writeDailyVersions(store, 'p1', 6);
      await writeDailyVersions(store, 'p2', 2);
      const before = await h.takeSnapshot(store);
      assert.equal(await trimAll(store, {}), 0);
      assert.equal(await trimAll(store, { keep: 4 }), 2);
      assert.deepEqual(await listValues(store, 'p1'), [2, 3, 4, 5]);
      assert.equal(await trimAll(store, { beforeMs: dayToMs(4) }), 1 + 1);
      assert.deepEqual(await listValues(store, 'p1'), [3, 4, 5], 'day 3 was current when day 4 began');
      assert.deepEqual(await listValues(store, 'p2'), [1], 'what is now stays, however old');
      assert.equal(await trimAll(store, { keep: 1, beforeMs: dayToMs(99) }), 2);
      assert.deepEqual(await listValues(store, 'p1'), [5]);
      assert.deepEqual([(await store.getPillar('p1'))?.value, await h.takeSnapshot(store)], [5n, before]);
      assert.equal(
        (await store.readScopePage('base', { pids: [], at: 0, after: undefined, limit: 1 })).historyFloor
          .tick,
        0,
      );
    });
  });

  test('only retention by age drops a deleted pillar entirely, and it raises the history floor', async () => {
    await h.withStore(create, async (store) => {
      await writeDailyVersions(store, 'p1', 2);
      await store.write(h.batch([h.deletePillar('p1')], [], { atMs: dayToMs(3) }));
      await writeDailyVersions(store, 'p2', 1);
      const readFloor = async () =>
        (await store.readScopePage('base', { pids: [], at: 0, after: undefined, limit: 1 })).historyFloor;
      assert.equal(await trimAll(store, { keep: 1 }), 2);
      assert.deepEqual(await listValues(store, 'p1'), ['delete']);
      assert.equal(await trimAll(store, { beforeMs: dayToMs(3) }), 0);
      assert.deepEqual(await readFloor(), { tick: 0, atMs: 0 });
      assert.equal(await trimAll(store, { beforeMs: dayToMs(3) + 1 }), 1);
      assert.deepEqual(
        [await listValues(store, 'p1'), await readFloor()],
        [[], { tick: 3, atMs: dayToMs(3) }],
      );
      assert.deepEqual(await listValues(store, 'p2'), [0]);
    });
  });

  test('trims many versions and pillars in small batches until it is done', async () => {
    await h.withStore(create, async (store) => {
      const pids = Array.from({ length: 130 }, (_, i) => `p${String(i).padStart(3, '0')}`);
      await h.writeTick(store, ...pids.map((pid) => h.createPillar(pid)));
      for (let i = 0; i < 3; i++)
        await h.writeTick(store, ...pids.map((pid) => h.updatePillar(pid, BigInt(i))));
      for (let i = 0; i < 260; i++) await h.writeTick(store, h.updatePillar('p050', BigInt(i)));
      assert.equal(await trimAll(store, { keep: 2 }), 130 * 2 + 260);
      for (const pid of pids) assert.equal((await store.listVersions(pid)).length, 2, pid);
    });
  });

  test('refuses an invalid retention policy', async () => {
    await h.withStore(create, async (store) => {
      for (const bad of [{ keep: 0 }, { keep: 1.5 }, { beforeMs: Number.NaN }]) {
        const retention = { keep: undefined, beforeMs: undefined, ...bad };
        await h.assertRefused(store.trimHistory(retention, { after: undefined }), 'bad_request');
      }
    });
  });
}
