/** Does a piece of work for each. */
type ForEach = <T>(items: readonly T[], work: (item: T) => Promise<void>) => Promise<void>;

/**
 * Limits the pieces of work under way across all calls, and starts them in their order. A call ends only when all
 * pieces that it began have ended.
 * @throws the error of a call's first failed piece; that call then begins no further piece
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

/** Does a piece of work for each, at most so many at once; see `createForEach`. */
export function forEachAtOnce<T>(
  items: readonly T[],
  atOnce: number,
  work: (item: T) => Promise<void>,
): Promise<void> {
  return createForEach(atOnce)(items, work);
}
