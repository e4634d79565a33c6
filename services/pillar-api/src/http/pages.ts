import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import { canonicalBytes, type Value } from '@colonnade/value';

const DEFAULT_PAGE_ROWS = 100;

const PREFIX = 'c1:';

/** An opaque cursor; clients hand it back and read nothing into it. */
export function writeCursor(after: string | undefined): string | null {
  return after === undefined ? null : Buffer.from(PREFIX + after).toString('base64url');
}

/** @throws ColonnadeError `unprocessable` for what is no cursor of ours */
export function readCursor(cursor: string | undefined): string | undefined {
  if (cursor === undefined) return undefined;
  const text = Buffer.from(cursor, 'base64url').toString('utf8');
  if (text.startsWith(PREFIX) && writeCursor(text.slice(PREFIX.length)) === cursor)
    return text.slice(PREFIX.length);
  throw new ColonnadeError(
    'unprocessable',
    'cursor: not one that this API gave out; start from the first page',
    { field: 'cursor' },
  );
}

export function pageOptions(asked: { limit?: string | number | undefined; cursor?: string | undefined }): {
  after: string | undefined;
  limit: number;
} {
  return { after: readCursor(asked.cursor), limit: Number(asked.limit ?? DEFAULT_PAGE_ROWS) };
}

/** Cuts a page out of a list that is read whole; rows are sorted by their key, code unit by code unit. */
export function cutPage<T>(
  all: readonly T[],
  page: { after: string | undefined; limit: number },
  keyOf: (row: T) => string,
): { rows: readonly T[]; next: string | undefined } {
  const sorted = all
    .filter((row) => page.after === undefined || keyOf(row) > page.after)
    .sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
  const rows = sorted.slice(0, Math.min(page.limit, LIMITS.pageRows));
  const last = rows.at(-1);
  return { rows, next: sorted.length > rows.length && last !== undefined ? keyOf(last) : undefined };
}

/** Rows read from the store at once: with values of the largest size a chunk still has a size one can hold. */
const CHUNK_ROWS = 50;
/** Bytes of values in one answer. Values are up to 256 KiB, so 500 of them would be 128 MiB. */
const PAGE_BYTES = 4 * 1024 * 1024;
/** Chunks looked at for one answer, when most rows are left out. */
const CHUNKS = 100;

export type Filled<T, K> = { rows: readonly T[]; next: K | undefined };

/**
 * Fills one page chunk by chunk, until it has its rows or its bytes, or enough chunks were read. So a page may be short
 * and still have a next one.
 */
export async function fillPage<T, K>(
  page: { after: K | undefined; limit: number },
  read: (page: { after: K | undefined; limit: number }) => Promise<Filled<T, K>>,
  keep: (row: T) => boolean,
  keyOf: (row: T) => K,
  shown: (row: T) => Value,
): Promise<Filled<T, K>> {
  const rows: T[] = [];
  let bytes = 0;
  let { after } = page;
  for (let chunk = 0; chunk < CHUNKS; chunk += 1) {
    const found = await read({ after, limit: Math.min(page.limit, CHUNK_ROWS) });
    for (const [index, row] of found.rows.entries()) {
      if (!keep(row)) continue;
      rows.push(row);
      bytes += canonicalBytes(shown(row)).length;
      if (rows.length < page.limit && bytes < PAGE_BYTES) continue;
      const last = index === found.rows.length - 1 && found.next === undefined;
      return { rows, next: last ? undefined : keyOf(row) };
    }
    after = found.next;
    if (after === undefined) return { rows, next: undefined };
  }
  return { rows, next: after };
}
