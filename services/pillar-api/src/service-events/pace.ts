import { createFairQueue } from '../schemas/fair-queue.ts';

/** Resolves when a service may do the next step for one of its events. Each service's calls resolve in order. */
export type Pace = (service: string) => Promise<void>;

const STEPS_PER_TURN = 64;

/**
 * Limits the work on events in each turn of the event loop. A write needs many turns, so it would run out of time if
 * each of them handled a whole burst.
 */
export function createPace(): Pace {
  const waiting = createFairQueue<() => void>();
  let used = 0;
  const release = (): void => {
    while (used < STEPS_PER_TURN && waiting.length > 0) {
      if (used === 0) setImmediate(beginTurn);
      used += 1;
      waiting.take()?.();
    }
  };
  const beginTurn = (): void => {
    used = 0;
    release();
  };
  return (service) =>
    new Promise((resolve) => {
      waiting.add(service, resolve);
      release();
    });
}
