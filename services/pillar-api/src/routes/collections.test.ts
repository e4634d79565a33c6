import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EstateStore, PillarRecord } from '@colonnade/estate-store';
import { listCollectionPillars } from './collections.ts';

/** A fake store with one collection of `count` pillars, paged like the real store. */
function createFakeStore(count: number): Pick<EstateStore, 'listPillars'> {
  const pillars = Array.from({ length: count }, (_, i) => ({
    pid: String(i).padStart(5, '0'),
    name: `n${i}`,
    isSecret: i % 2 === 1,
    value: 'never named',
  })) as unknown as PillarRecord[];
  return {
    async listPillars(filter, { after, limit }) {
      assert.deepEqual(filter, { tgtTypes: ['collection'], tgtId: 'c1' });
      const rows = pillars.filter(({ pid }) => pid > (after ?? '')).slice(0, limit);
      const last = rows.at(-1)?.pid;
      return { rows, next: last === pillars.at(-1)?.pid ? undefined : last };
    },
  };
}

for (const [count, listedCount, hasMore] of [
  [0, 0, false],
  [1, 1, false],
  [50, 50, false],
  [51, 51, false],
  [500, 500, false],
  [501, 500, true],
] as const) {
  test(`lists ${listedCount} of ${count} pillars, without their values`, async () => {
    const { pillars, pillars_more } = await listCollectionPillars(createFakeStore(count), 'c1');
    assert.deepEqual([pillars.length, pillars_more], [listedCount, hasMore]);
    assert.equal(new Set(pillars.map(({ pid }) => pid)).size, listedCount);
    if (count > 0) assert.deepEqual(pillars[0], { pid: '00000', name: 'n0', is_secret: false });
  });
}
