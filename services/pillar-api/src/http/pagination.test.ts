import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError } from '@colonnade/contracts';
import { fc } from '@colonnade/test-support/property';
import { decodeCursor, encodeCursor, fillPage, parsePageOptions, slicePage } from './pagination.ts';

test('a cursor survives a round trip', async () => {
  await fc.assert(
    fc.property(
      fc.string({ unit: 'grapheme' }),
      (key) => decodeCursor(encodeCursor(key) ?? undefined) === key,
    ),
  );
});

test('an invalid cursor is refused', () => {
  const cursor = encodeCursor('m1/web-1') ?? '';
  for (const bad of [
    'x',
    `${cursor}=`,
    `${cursor} `,
    Buffer.from('c2:a').toString('base64url'),
    cursor.slice(1),
  ]) {
    assert.throws(
      () => decodeCursor(bad),
      (error) => error instanceof ColonnadeError && error.field === 'cursor',
      bad,
    );
  }
});

test('paging through a changing list returns each remaining row exactly once', async () => {
  await fc.assert(
    fc.property(
      fc.uniqueArray(fc.string(), { minLength: 1 }),
      fc.integer({ min: 1, max: 5 }),
      fc.nat(),
      (keys, limit, dropIndex) => {
        const dropped = keys[dropIndex % keys.length];
        const seen: string[] = [];
        let cursor: string | null = null;
        let pages = 0;
        do {
          const options = parsePageOptions({ limit, ...(cursor === null ? {} : { cursor }) });
          const present = pages === 0 ? keys : keys.filter((key) => key !== dropped);
          const { rows, next } = slicePage(present, options, (key) => key);
          seen.push(...rows);
          cursor = encodeCursor(next);
          pages += 1;
        } while (cursor !== null);
        assert.deepEqual([...new Set(seen)], seen);
        for (const key of keys) if (key !== dropped) assert.ok(seen.includes(key));
      },
    ),
  );
});

test("a team's cursor is the key of a row that it sees, however many hidden rows follow", async () => {
  const keys = Array.from({ length: 12_000 }, (_, index) => index);
  const visibleKeys = [3, 6000];
  const read = async ({ after = -1, limit }: { after: number | undefined; limit: number }) => {
    const rows = keys.slice(after + 1, after + 1 + limit);
    return { rows, next: rows.at(-1) === keys.at(-1) ? undefined : rows.at(-1) };
  };
  const readPage = (after: number | undefined, limit: number) =>
    fillPage(
      { after, limit, hidesSkipped: true },
      read,
      (key) => visibleKeys.includes(key),
      (key) => key,
      () => null,
    );
  assert.deepEqual(await readPage(undefined, 1), { rows: [3], next: 3 });
  assert.deepEqual(await readPage(3, 1), { rows: [6000], next: undefined });
  assert.deepEqual(await readPage(undefined, 100), { rows: visibleKeys, next: undefined });
});
