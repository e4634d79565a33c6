type ForEach = <T>(items: readonly T[], work: (item: T) => Promise<void>) => Promise<void>;

/**
 * Creates a `forEach` whose concurrency limit is shared by all of its calls. Items start in order, and a call settles
 * only after every item that it started has finished.
 * @throws the first error of a call, after which that call starts no more items
 */
export function createForEach(atOnce: number): ForEach {
  let free = atOnce;
  const waiting: (() => void)[] = [];
  const inTurn = async (work: () => Promise<void>) => {
    if (free > 0) free -= 1;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    await work();
    const next = waiting.shift();
    if (next === undefined) free += 1;
    else next();
  };
  return async (items, work) => {
    const faults: unknown[] = [];
    const attempt = async (item: (typeof items)[number]) => {
      if (faults.length > 0) return;
      try {
        await work(item);
      } catch (thrown) {
        faults.push(thrown);
      }
    };
    await Promise.all(items.map((item) => inTurn(() => attempt(item))));
    if (faults.length > 0) throw faults[0];
  };
}

/** Runs `work` on each item, at most `atOnce` at a time. See `createForEach`. */
export function forEachAtOnce<T>(
  items: readonly T[],
  atOnce: number,
  work: (item: T) => Promise<void>,
): Promise<void> {
  return createForEach(atOnce)(items, work);
}
