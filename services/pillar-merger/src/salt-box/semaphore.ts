/** A semaphore that grants slots in the order in which they were requested. */
export type Semaphore = {
  /** Returns false if no slot became free within `waitMs`. */
  acquire(waitMs: number): Promise<boolean>;
  release(): void;
};

export function createSemaphore(count: number): Semaphore {
  let freeSlots = count;
  const waiters = new Set<(hasSlot: boolean) => void>();
  return {
    async acquire(waitMs) {
      if (freeSlots > 0) {
        freeSlots -= 1;
        return true;
      }
      return await new Promise((resolve) => {
        const timer = setTimeout(settle, Math.max(0, waitMs), false);
        waiters.add(settle);
        function settle(hasSlot: boolean): void {
          clearTimeout(timer);
          waiters.delete(settle);
          resolve(hasSlot);
        }
      });
    },
    release() {
      const [next] = waiters;
      if (next === undefined) freeSlots += 1;
      else next(true);
    },
  };
}
