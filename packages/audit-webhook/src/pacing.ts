import { computeBackoffMs } from '@colonnade/service-kit/backoff';
import { createRateLimiter } from '@colonnade/service-kit/rate-limiter';
import { pause } from '@colonnade/service-kit/scheduling';

/**
 * The maximum retry delay. Kubernetes gives up after five attempts, but we keep retrying because the batch stays in the
 * stream.
 */
const MAX_RETRY_DELAY_MS = 5 * 60 * 1000;

/**
 * Returns the delay in milliseconds after a failed attempt, as in k8s.io/apiserver pkg/util/webhook. A webhook can ask
 * for a longer one.
 * @param attempt the number of failed attempts, starting at 1
 */
export function computeRetryDelayMs(
  initialMs: number,
  attempt: number,
  retryAfterMs: number | undefined,
  random?: number,
): number {
  const maxMs = Math.max(MAX_RETRY_DELAY_MS, initialMs);
  const delayMs = computeBackoffMs(
    attempt,
    { firstMs: initialMs, maxMs, factor: 1.5, jitter: [1, 1.2] },
    random,
  );
  return Math.max(delayMs, retryAfterMs ?? 0);
}

/** `accept` resolves when the next request may be sent, or when the signal aborts. */
export type Throttle = { accept(signal: AbortSignal): Promise<void> };

/** Allows `qps` requests per second, and up to `burst` at once after an idle period, like client-go's flowcontrol. */
export function createThrottle(qps: number, burst: number): Throttle {
  const limiter = createRateLimiter({ perSecond: qps, burst: Math.max(1, burst) });
  return {
    async accept(signal) {
      for (;;) {
        const { allowed, resetMs } = limiter.take('webhook');
        if (allowed || signal.aborted) return;
        await pause(Math.ceil(resetMs), signal);
      }
    },
  };
}
