import { ColonnadeError, LIMITS } from '@colonnade/contracts/basics';

export type PageAsk = { after: string | undefined; limit: number };
/** A page; `next` goes into the following call. Order is by key, so rows that change do not move. */
export type Page<T> = { rows: readonly T[]; next: string | undefined };

/** @throws ColonnadeError bad_request */
export function checkLimit(limit: number): void {
  if (Number.isInteger(limit) && limit >= 1 && limit <= LIMITS.pageRows) return;
  throw new ColonnadeError('bad_request', `a page has 1 to ${LIMITS.pageRows} rows`, { field: 'limit' });
}

/** One row more than the page was asked for: it only says that there is a next page. */
export function cutPage<T>(found: readonly T[], limit: number, cursorOf: (row: T) => string): Page<T> {
  const page = found.slice(0, limit);
  const last = page.at(-1);
  return { rows: page, next: found.length > limit && last !== undefined ? cursorOf(last) : undefined };
}

/** Minions are ordered by master and id; the cursor is `master/id`, and neither holds a slash. */
export function minionCursor({ master, id }: { master: string; id: string }): string {
  return `${master}/${id}`;
}

/** @throws ColonnadeError bad_request */
export function readMinionCursor(after: string | undefined): { master: string; id: string } {
  const text = after ?? '/';
  if (!text.includes('/'))
    throw new ColonnadeError('bad_request', 'not a cursor of this list', { field: 'after' });
  return splitMinionKey(text);
}

/** Splits `master/id`, which names a minion in cursors and in change keys. */
export function splitMinionKey(key: string): { master: string; id: string } {
  const slash = key.indexOf('/');
  return { master: key.slice(0, slash), id: key.slice(slash + 1) };
}
