import { deserialize, serialize } from 'node:v8';
import { constants, deflateRawSync, inflateRawSync } from 'node:zlib';

/** Holds plain data that is rarely needed again, compressed and outside the heap. */
export function createShelf<T extends object>() {
  const batches: Buffer[] = [];
  return {
    add(items: readonly T[]): void {
      if (items.length > 0) batches.push(deflateRawSync(serialize(items), { level: constants.Z_BEST_SPEED }));
    },
    takeAll: (): T[] =>
      batches.splice(0).flatMap((batch) => removePrototypes<T[]>(deserialize(inflateRawSync(batch)))),
  };
}

/** The mappings in a value have no prototype, but `deserialize` gives them one. */
function removePrototypes<T>(data: T): T {
  if (typeof data !== 'object' || data === null) return data;
  if (Object.getPrototypeOf(data) === Object.prototype) Object.setPrototypeOf(data, null);
  for (const child of Object.values(data)) removePrototypes(child);
  return data;
}
