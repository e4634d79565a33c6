import { retry } from '@colonnade/service-kit/retry';

/** A cluster takes several seconds to elect a new leader, so shorter pauses would gain nothing. */
const PAUSE = { firstMs: 100, jitter: [1, 2.5] } as const;

/**
 * Retries a request after a short pause, until its error is not transient or the time budget runs out.
 * @param request receives the remaining budget in milliseconds
 * @throws the last error from `request`
 */
export function retryWithin<T>(
  budgetMs: number,
  isTransient: (error: unknown) => boolean,
  request: (remainingMs: number) => Promise<T>,
): Promise<T> {
  return retry({ timeoutMs: budgetMs, pause: PAUSE, isTransient }, request);
}
