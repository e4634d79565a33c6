import { setTimeout as delay } from 'node:timers/promises';
import { type Backoff, backoffMs } from '@colonnade/service-kit/backoff';

const BACKOFF: Backoff = { firstMs: 2, maxMs: 64, jitter: [0.5, 1.5] };

/**
 * Waits before the attempt that follows `attempt` (from 0): longer each time, and by chance, so that rivals come apart.
 * @param deadlineMs by the clock of `performance.now()`
 * @returns false, at once, when there is no time for another attempt
 */
export async function pauseBefore(attempt: number, deadlineMs: number): Promise<boolean> {
  const pauseMs = backoffMs(attempt + 1, BACKOFF);
  if (performance.now() + pauseMs >= deadlineMs) return false;
  await delay(pauseMs);
  return true;
}
