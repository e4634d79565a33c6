import { type Backoff, backoffMs } from '@colonnade/service-kit/backoff';

/**
 * The delay before the next generation. Incoming changes can shorten it from `atMostMs` to `atLeastMs`, but no further.
 */
export type Pause = { atMostMs: number; atLeastMs: number; failures: number };

/** The first delay after a failure that may be temporary. */
export const RETRY_MS = 5000;
const LONGEST_MS = 10 * 60 * 1000;
/** After two or more failures, even a new change must wait this long to trigger a generation. */
const AFTER_CHANGE: Backoff = { firstMs: 5000, maxMs: 60_000 };

/**
 * Returns the delay after a generation that was vetoed or aborted. The delay grows because the generations themselves
 * may be causing the failure.
 * @param failures the number of consecutive failures with the same reason
 */
export function pauseAfterFailure(failures: number, firstMs: number, chance: number = Math.random()): Pause {
  const atMostMs = growingMs(failures, firstMs, chance);
  const atLeastMs = failures < 2 ? 0 : Math.min(backoffMs(failures - 1, AFTER_CHANGE), atMostMs);
  return { atMostMs, atLeastMs, failures };
}

/**
 * Returns the delay before retrying a minion that has failed `tries` times. Other minions do not wait for it.
 * @param chance a random number from 0 to 1. All minions in a generation share it, so that they are retried together
 */
export function retryInMs(tries: number, chance: number): number {
  return growingMs(tries, RETRY_MS, chance);
}

function growingMs(failures: number, firstMs: number, chance: number): number {
  return Math.min(backoffMs(failures, { firstMs, maxMs: LONGEST_MS, jitter: [1, 1.2] }, chance), LONGEST_MS);
}
