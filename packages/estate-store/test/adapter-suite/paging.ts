import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EstateStore, Mutation, Page } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';

/** Reads all pages, with a write between each page and the next. */
async function readPages<T>(
  read: (page: { after: string | undefined; limit: number }) => Promise<Page<T>>,
  writeBetweenPages: (page: number) => Promise<unknown>,
): Promise<T[]> {
  const rows: T[] = [];
  let after: string | undefined;
  for (let page = 0; ; page++) {
    const { rows: pageRows, next } = await read({ after, limit: 7 });
    rows.push(...pageRows);
    if (next === undefined) return rows;
    assert.equal(pageRows.length, 7, 'only the last page is short');
    after = next;
    await writeBetweenPages(page);
  }
}

const padNumber = (i: number) => String(i).padStart(3, '0');
const range = (length: number) => Array.from({ length }, (_, i) => i);

function assertEachOnce(seen: readonly string[], stableKeys: readonly string[]): void {
  assert.equal(new Set(seen).size, seen.length, 'nothing is seen twice');
  const seenKeys = new Set(seen);
  assert.deepEqual(
    stableKeys.filter((key) => !seenKeys.has(key)),
    [],
    'nothing is left out',
  );
}

export function testPaging(create: h.CreateHarness): void {
  test('paging through pillars stays correct while they are created, changed and deleted', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, ...range(60).map((i) => h.createPillar(`p${padNumber(i)}`)));
      const writeBetweenPages = (page: number) => {
        const fresh = range(3).map((i) => h.createPillar(`p${padNumber(page * 9 + i * 20)}-${page}`));
        const changed = range(10).map((i) => h.updatePillar(`p${padNumber(i * 6 + 1)}`, BigInt(page)));
        return h.writeTick(
          store,
          ...fresh,
          ...changed,
          h.deletePillar(`p${padNumber(page * 6)}`),
          h.deletePillar(`p${padNumber(60 - 6 * (page + 1))}`),
        );
      };
      const writeBetweenFirstPages = (page: number) =>
        page < 5 ? writeBetweenPages(page) : Promise.resolve();
      const rows = await readPages(
        (page) => store.listPillars({ tgtTypes: ['root'] }, page),
        writeBetweenFirstPages,
      );
      const deleted = new Set(range(5).flatMap((page) => [page * 6, 60 - 6 * (page + 1)]));
      const stableKeys = range(60)
        .filter((i) => !deleted.has(i))
        .map((i) => `p${padNumber(i)}`);
      assertEachOnce(
        rows.map(({ pid }) => pid),
        stableKeys,
      );
    });
  });

  test('paging through minions stays correct while they are created, changed and deleted', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, h.putCollection('c'), h.putMaster('m1'), h.putMaster('m2'));
      const minion = (i: number, collections: string[] = []) =>
        h.putMinion(`m${(i % 2) + 1}`, `w${padNumber(i)}`, collections);
      await h.writeTick(store, ...range(40).map((i) => minion(i)));
      const writeBetweenPages = (page: number) => {
        const deletedIndex = page * 4;
        const removal: Mutation = {
          kind: 'minion.delete',
          master: `m${(deletedIndex % 2) + 1}`,
          id: `w${padNumber(deletedIndex)}`,
          expect: undefined,
        };
        return h.writeTick(
          store,
          minion(100 + page),
          { ...minion(39, page % 2 === 0 ? ['c'] : []), expect: undefined },
          removal,
        );
      };
      const writeBetweenFirstPages = (page: number) =>
        page < 5 ? writeBetweenPages(page) : Promise.resolve();
      const rows = await readPages((page) => store.listMinions({}, page), writeBetweenFirstPages);
      const deleted = new Set(range(5).map((page) => page * 4));
      const stableKeys = range(40)
        .filter((i) => !deleted.has(i))
        .map((i) => `w${padNumber(i)}`);
      assertEachOnce(
        rows.map(({ id }) => id),
        stableKeys,
      );
    });
  });

  test('a page past the end is empty, and a full last page has no cursor', async () => {
    await h.withStore(create, async (store: EstateStore) => {
      await h.writeTick(store, h.createPillar('p1'), h.createPillar('p2'));
      const filter = { tgtTypes: ['root'] } as const;
      assert.deepEqual(await store.listPillars(filter, { after: 'p2', limit: 2 }), {
        rows: [],
        next: undefined,
      });
      assert.equal((await store.listPillars(filter, { after: undefined, limit: 2 })).next, undefined);
      assert.equal((await store.listPillars(filter, { after: undefined, limit: 1 })).next, 'p1');
      assert.deepEqual(await store.listMinions({}, { after: 'z/z', limit: 2 }), {
        rows: [],
        next: undefined,
      });
    });
  });
}
