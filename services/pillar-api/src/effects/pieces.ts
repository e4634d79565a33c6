import { setImmediate } from 'node:timers/promises';

/** The most keys in one query of the store. */
export const KEYS_AT_ONCE = 200;

/** Cuts keys into pieces for queries. Other requests get their turn between two pieces. */
export async function* inPieces<T>(keys: Iterable<T>): AsyncGenerator<T[]> {
  const all = [...keys];
  for (let at = 0; at < all.length; at += KEYS_AT_ONCE) {
    if (at > 0) await setImmediate();
    yield all.slice(at, at + KEYS_AT_ONCE);
  }
}
