import { setTimeout as sleep } from 'node:timers/promises';

/** A cluster takes seconds to elect a new leader. */
const PAUSE_MIN_MS = 100;
const PAUSE_MAX_MS = 250;

/**
 * Repeats a request after a short pause, for as long as its error is transient and the budget lasts.
 * @param request gets the milliseconds that are left of the budget
 * @throws the last error of `request`
 */
export async function retryWithin<T>(
  budgetMs: number,
  isTransient: (thrown: unknown) => boolean,
  request: (leftMs: number) => Promise<T>,
): Promise<T> {
  const deadlineMs = performance.now() + budgetMs;
  for (;;) {
    try {
      return await request(Math.max(1, Math.floor(deadlineMs - performance.now())));
    } catch (thrown) {
      const pauseMs = PAUSE_MIN_MS + Math.random() * (PAUSE_MAX_MS - PAUSE_MIN_MS);
      if (!isTransient(thrown) || performance.now() + pauseMs >= deadlineMs) throw thrown;
      await sleep(pauseMs);
    }
  }
}
