import { setImmediate } from 'node:timers/promises';

/** The maximum number of keys in one store query. */
export const KEYS_AT_ONCE = 200;

/** Splits keys into query-sized batches, yielding to other requests between batches. */
export async function* inPieces<T>(keys: Iterable<T>): AsyncGenerator<T[]> {
  const all = [...keys];
  for (let at = 0; at < all.length; at += KEYS_AT_ONCE) {
    if (at > 0) await setImmediate();
    yield all.slice(at, at + KEYS_AT_ONCE);
  }
}
