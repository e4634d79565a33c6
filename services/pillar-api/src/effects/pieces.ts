import { setImmediate } from 'node:timers/promises';

/** The maximum number of keys in one store query. */
export const KEYS_AT_ONCE = 200;

/** Splits keys into query-sized batches, yielding to other requests between batches. */
export async function* inPieces<T>(keys: Iterable<T>): AsyncGenerator<T[]> {
  const allKeys = [...keys];
  for (let offset = 0; offset < allKeys.length; offset += KEYS_AT_ONCE) {
    if (offset > 0) await setImmediate();
    yield allKeys.slice(offset, offset + KEYS_AT_ONCE);
  }
}
