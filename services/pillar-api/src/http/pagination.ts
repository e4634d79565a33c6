import { ColonnadeError, LIMITS, type Rights } from '@colonnade/contracts';
import { toCanonicalBytes, type Value } from '@colonnade/value';

const DEFAULT_PAGE_ROWS = 100;

const PREFIX = 'c1:';

/** Encodes an opaque cursor, which clients pass back without interpreting it. */
export function encodeCursor(after: string | undefined): string | null {
  return after === undefined ? null : Buffer.from(PREFIX + after).toString('base64url');
}

/** @throws ColonnadeError `unprocessable` if this API did not issue the cursor */
export function decodeCursor(cursor: string | undefined): string | undefined {
  if (cursor === undefined) return undefined;
  const text = Buffer.from(cursor, 'base64url').toString('utf8');
  if (text.startsWith(PREFIX) && encodeCursor(text.slice(PREFIX.length)) === cursor)
    return text.slice(PREFIX.length);
  throw new ColonnadeError('unprocessable', 'cursor: was not issued by this API; start from the first page', {
    field: 'cursor',
  });
}

export function parsePageOptions(query: {
  limit?: string | number | undefined;
  cursor?: string | undefined;
}): {
  after: string | undefined;
  limit: number;
} {
  return { after: decodeCursor(query.cursor), limit: Number(query.limit ?? DEFAULT_PAGE_ROWS) };
}

/** Like `parsePageOptions`, for `fillPage`. A team's cursors must not show the rows that it can't read. */
export function parseFilteredPageOptions(
  query: Parameters<typeof parsePageOptions>[0],
  { teams, estateWide }: Rights,
) {
  return { ...parsePageOptions(query), hidesSkipped: teams.length > 0 && !estateWide.has('estate:read') };
}

/** Takes one page from a list that is already in memory. Rows are sorted by key, in code unit order. */
export function slicePage<T>(
  allRows: readonly T[],
  page: { after: string | undefined; limit: number },
  getKey: (row: T) => string,
): { rows: readonly T[]; next: string | undefined } {
  const sorted = allRows
    .filter((row) => page.after === undefined || getKey(row) > page.after)
    .sort((a, b) => (getKey(a) < getKey(b) ? -1 : 1));
  const rows = sorted.slice(0, Math.min(page.limit, LIMITS.pageRows));
  const last = rows.at(-1);
  return { rows, next: sorted.length > rows.length && last !== undefined ? getKey(last) : undefined };
}

/** The number of rows per store read, small enough to fit in memory even if every value has the maximum size. */
const CHUNK_ROWS = 50;
/** Caps the size of the values in one response. A value can be 256 KiB, so 500 of them would take 128 MiB. */
const MAX_PAGE_BYTES = 4 * 1024 * 1024;
/** Caps the chunks scanned for one response, in case most rows are filtered out. */
const MAX_CHUNKS = 100;

export type RowPage<T, K> = { rows: readonly T[]; next: K | undefined };

/**
 * Fills a page chunk by chunk until it reaches the row, byte or chunk limit. A short page may therefore still have a
 * next page.
 * @param page with `hidesSkipped`, there is no chunk limit, and a cursor is set only if an included row follows it
 */
export async function fillPage<T, K>(
  page: { after: K | undefined; limit: number; hidesSkipped?: boolean },
  read: (page: { after: K | undefined; limit: number }) => Promise<RowPage<T, K>>,
  shouldInclude: (row: T) => boolean | Promise<boolean>,
  getKey: (row: T) => K,
  getSizedValue: (row: T) => Value,
): Promise<RowPage<T, K>> {
  const rows: T[] = [];
  let bytes = 0;
  let { after } = page;
  const { limit, hidesSkipped = false } = page;
  const isFull = () => rows.length >= limit || bytes >= MAX_PAGE_BYTES;
  for (let chunkIndex = 0; hidesSkipped || chunkIndex < MAX_CHUNKS; chunkIndex += 1) {
    const chunk = await read({ after, limit: hidesSkipped ? CHUNK_ROWS : Math.min(limit, CHUNK_ROWS) });
    for (const [index, row] of chunk.rows.entries()) {
      if (!(await shouldInclude(row))) continue;
      if (isFull()) return { rows, next: getKey(rows.at(-1) as T) };
      rows.push(row);
      bytes += toCanonicalBytes(getSizedValue(row)).length;
      if (hidesSkipped || !isFull()) continue;
      const isLast = index === chunk.rows.length - 1 && chunk.next === undefined;
      return { rows, next: isLast ? undefined : getKey(row) };
    }
    after = chunk.next;
    if (after === undefined) return { rows, next: undefined };
  }
  return { rows, next: after };
}
