import { ColonnadeError, LIMITS } from '@colonnade/contracts/basics';

export type StorePageRequest = { after: string | undefined; limit: number };
/**
 * Pass `next` to the following call to get the next page. Rows are in key order, so a row that changes does not move.
 */
export type Page<T> = { rows: readonly T[]; next: string | undefined };

/** @throws ColonnadeError bad_request */
export function checkPageLimit(limit: number): void {
  if (Number.isInteger(limit) && limit >= 1 && limit <= LIMITS.pageRows) return;
  throw new ColonnadeError('bad_request', `a page must have 1 to ${LIMITS.pageRows} rows`, {
    field: 'limit',
  });
}

/** `rows` should be read with one row more than `limit`. The extra row only shows that there is a next page. */
export function toPage<T>(rows: readonly T[], limit: number, getCursor: (row: T) => string): Page<T> {
  const page = rows.slice(0, limit);
  const last = page.at(-1);
  return { rows: page, next: rows.length > limit && last !== undefined ? getCursor(last) : undefined };
}

/** Minions are ordered by master and ID. The cursor is `master/id`, and neither part contains a slash. */
export function toMinionKey({ master, id }: { master: string; id: string }): string {
  return `${master}/${id}`;
}

/** @throws ColonnadeError bad_request */
export function parseMinionCursor(after: string | undefined): { master: string; id: string } {
  const text = after ?? '/';
  if (!text.includes('/'))
    throw new ColonnadeError('bad_request', 'not a valid cursor for this list', { field: 'after' });
  return splitMinionKey(text);
}

/** Splits `master/id`, which names a minion in cursors and in change keys. */
export function splitMinionKey(key: string): { master: string; id: string } {
  const slash = key.indexOf('/');
  return { master: key.slice(0, slash), id: key.slice(slash + 1) };
}
