/** A semaphore that grants slots in the order in which they were requested. */
export type Places = {
  /** Returns false if no slot became free within `waitMs`. */
  take(waitMs: number): Promise<boolean>;
  giveBack(): void;
};

export function createPlaces(count: number): Places {
  let free = count;
  const waiting = new Set<(hasPlace: boolean) => void>();
  return {
    async take(waitMs) {
      if (free > 0) {
        free -= 1;
        return true;
      }
      return await new Promise((resolve) => {
        const timer = setTimeout(end, Math.max(0, waitMs), false);
        waiting.add(end);
        function end(hasPlace: boolean): void {
          clearTimeout(timer);
          waiting.delete(end);
          resolve(hasPlace);
        }
      });
    },
    giveBack() {
      const [next] = waiting;
      if (next === undefined) free += 1;
      else next(true);
    },
  };
}
