import { setTimeout as sleep } from 'node:timers/promises';

/** The minimum pause between attempts. A cluster takes several seconds to elect a new leader. */
const PAUSE_MIN_MS = 100;
const PAUSE_MAX_MS = 250;

/**
 * Retries a request after a short pause, until its error is not transient or the time budget runs out.
 * @param request receives the remaining budget in milliseconds
 * @throws the last error from `request`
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
