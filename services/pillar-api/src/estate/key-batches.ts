import { yieldIfBusy } from '@colonnade/service-kit/scheduling';

/** The maximum number of keys in one store query. */
export const KEYS_PER_QUERY = 200;

/** Splits keys into query-sized batches, yielding to other requests between batches. */
export async function* batchKeys<T>(keys: Iterable<T>): AsyncGenerator<T[]> {
  const allKeys = [...keys];
  for (let offset = 0; offset < allKeys.length; offset += KEYS_PER_QUERY) {
    await yieldIfBusy();
    yield allKeys.slice(offset, offset + KEYS_PER_QUERY);
  }
}
