import type { PollOptions } from '@colonnade/service-kit/retry';

/**
 * The pause grows, and is randomized so that competing writers spread out.
 * @param deadlineMs a `performance.now()` time
 */
export function buildRetryPolicy(deadlineMs: number): PollOptions {
  return { timeoutMs: deadlineMs - performance.now(), pause: { firstMs: 2, maxMs: 64, jitter: [0.5, 1.5] } };
}
