import { setTimeout as delay } from 'node:timers/promises';
import { type Backoff, backoffMs } from '@colonnade/service-kit/backoff';

const BACKOFF: Backoff = { firstMs: 2, maxMs: 64, jitter: [0.5, 1.5] };

/**
 * Waits before the retry that follows `attempt` (counted from 0). The delay grows, and is randomized so that competing
 * writers spread out.
 * @param deadlineMs a `performance.now()` time
 * @returns false, without waiting, if there is no time for another attempt
 */
export async function pauseBefore(attempt: number, deadlineMs: number): Promise<boolean> {
  const pauseMs = backoffMs(attempt + 1, BACKOFF);
  if (performance.now() + pauseMs >= deadlineMs) return false;
  await delay(pauseMs);
  return true;
}
