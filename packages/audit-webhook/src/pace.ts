import { backoffMs } from '@colonnade/service-kit/backoff';
import { createRateLimiter } from '@colonnade/service-kit/rate-limiter';
import { pause } from '@colonnade/service-kit/scheduling';

/** Kubernetes gives up after five tries; here the batch stays in the stream, so the pause only stops growing. */
const LONGEST_MS = 5 * 60 * 1000;

/**
 * The pause after a failed try, milliseconds, as in k8s.io/apiserver pkg/util/webhook. A webhook may ask for a longer one.
 * @param attempt tries that have failed, from 1
 */
export function retryPauseMs(
  initialMs: number,
  attempt: number,
  retryAfterMs: number | undefined,
  chance?: number,
): number {
  const maxMs = Math.max(LONGEST_MS, initialMs);
  const ownMs = backoffMs(attempt, { firstMs: initialMs, maxMs, factor: 1.5, jitter: [1, 1.2] }, chance);
  return Math.max(ownMs, retryAfterMs ?? 0);
}

/** `accept` resolves when the next request may go, or at the signal. */
export type Throttle = { accept(signal: AbortSignal): Promise<void> };

/** Lets `qps` requests a second through, and `burst` of them at once after a rest, as client-go's flowcontrol does. */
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
