import { createFairQueue } from '../schemas/fair-queue.ts';

/** Resolves when a service may do the next step for one of its events. Each service's calls resolve in order. */
export type EventLoopPacer = (service: string) => Promise<void>;

const STEPS_PER_TURN = 64;

/**
 * Limits the work on events in each turn of the event loop. A write needs many turns, so it would run out of time if
 * each of them handled a whole burst.
 */
export function createEventLoopPacer(): EventLoopPacer {
  const waiting = createFairQueue<() => void>();
  let usedSteps = 0;
  const release = (): void => {
    while (usedSteps < STEPS_PER_TURN && waiting.length > 0) {
      if (usedSteps === 0) setImmediate(beginTurn);
      usedSteps += 1;
      waiting.take()?.();
    }
  };
  const beginTurn = (): void => {
    usedSteps = 0;
    release();
  };
  return (service) =>
    new Promise((resolve) => {
      waiting.add(service, resolve);
      release();
    });
}
