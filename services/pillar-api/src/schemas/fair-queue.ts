/** The work queued for the schema thread, grouped by caller. */
export type FairQueue<T> = {
  readonly length: number;
  countQueued(caller: string): number;
  add(caller: string, item: T): void;
  /** Takes the next item. Callers take turns, and each caller's items stay in order. */
  take(): T | undefined;
  /** Removes an item that is no longer waiting. */
  remove(caller: string, item: T): void;
};

/** Creates a round-robin queue, in which each caller gets one turn per round no matter how much it queues. */
export function createFairQueue<T>(): FairQueue<T> {
  // A Map preserves insertion order, so the first key is the caller whose turn is next.
  const byCaller = new Map<string, T[]>();
  let length = 0;
  let lastCaller: string | undefined;
  return {
    get length() {
      return length;
    },
    countQueued: (caller) => byCaller.get(caller)?.length ?? 0,
    add(caller, item) {
      const queued = byCaller.get(caller);
      if (queued === undefined) byCaller.set(caller, [item]);
      else queued.push(item);
      length += 1;
    },
    take() {
      // Items that a caller added during its turn go behind the callers that arrived in the meantime.
      if (lastCaller !== undefined) moveToEnd(byCaller, lastCaller);
      const [first] = byCaller;
      lastCaller = first?.[0];
      if (first === undefined) return undefined;
      const [caller, items] = first;
      const item = items.shift();
      if (items.length === 0) byCaller.delete(caller);
      length -= 1;
      return item;
    },
    remove(caller, item) {
      const queued = byCaller.get(caller) ?? [];
      const index = queued.indexOf(item);
      if (index < 0) return;
      queued.splice(index, 1);
      length -= 1;
      if (queued.length === 0) byCaller.delete(caller);
    },
  };
}

function moveToEnd<T>(map: Map<string, T>, key: string): void {
  const value = map.get(key);
  if (value === undefined) return;
  map.delete(key);
  map.set(key, value);
}
