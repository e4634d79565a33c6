type ForEach = <T>(items: readonly T[], work: (item: T) => Promise<void>) => Promise<void>;

/**
 * Creates a `forEach` whose concurrency limit is shared by all of its calls. Items start in order, and a call settles
 * only after every item that it started has finished.
 * @throws the first error of a call, after which that call starts no more items
 */
export function createLimitedForEach(concurrency: number): ForEach {
  let freeSlots = concurrency;
  const waiting: (() => void)[] = [];
  const runInSlot = async (work: () => Promise<void>) => {
    if (freeSlots > 0) freeSlots -= 1;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    await work();
    const next = waiting.shift();
    if (next === undefined) freeSlots += 1;
    else next();
  };
  return async (items, work) => {
    const errors: unknown[] = [];
    const attempt = async (item: (typeof items)[number]) => {
      if (errors.length > 0) return;
      try {
        await work(item);
      } catch (error) {
        errors.push(error);
      }
    };
    await Promise.all(items.map((item) => runInSlot(() => attempt(item))));
    if (errors.length > 0) throw errors[0];
  };
}

/** Runs `work` on each item, at most `concurrency` at a time. See `createLimitedForEach`. */
export function forEachConcurrently<T>(
  items: readonly T[],
  concurrency: number,
  work: (item: T) => Promise<void>,
): Promise<void> {
  return createLimitedForEach(concurrency)(items, work);
}
