import { type BackoffOptions, computeBackoffMs } from '@colonnade/service-kit/backoff';

/**
 * The delay before the next generation. Incoming changes can shorten it from `atMostMs` to `atLeastMs`, but no further.
 */
export type GenerationBackoff = { atMostMs: number; atLeastMs: number; failures: number };

/** The first delay after a failure that may be temporary. */
export const INITIAL_RETRY_MS = 5000;
const MAX_DELAY_MS = 10 * 60 * 1000;
/** After two or more failures, even a new change must wait this long to trigger a generation. */
const BACKOFF_AFTER_CHANGE: BackoffOptions = { firstMs: 5000, maxMs: 60_000 };

/**
 * Returns the delay after a generation that was vetoed or aborted. The delay grows because the generations themselves
 * may be causing the failure.
 * @param failures the number of consecutive failures with the same reason
 */
export function computeGenerationBackoff(
  failures: number,
  firstMs: number,
  random: number = Math.random(),
): GenerationBackoff {
  const atMostMs = computeDelayMs(failures, firstMs, random);
  const atLeastMs =
    failures < 2 ? 0 : Math.min(computeBackoffMs(failures - 1, BACKOFF_AFTER_CHANGE), atMostMs);
  return { atMostMs, atLeastMs, failures };
}

/**
 * Returns the delay before retrying a minion that has failed `tries` times. Other minions do not wait for it.
 * @param random a random number from 0 to 1. All minions in a generation share it, so that they are retried together
 */
export function computeRetryDelayMs(tries: number, random: number): number {
  return computeDelayMs(tries, INITIAL_RETRY_MS, random);
}

function computeDelayMs(failures: number, firstMs: number, random: number): number {
  return Math.min(
    computeBackoffMs(failures, { firstMs, maxMs: MAX_DELAY_MS, jitter: [1, 1.2] }, random),
    MAX_DELAY_MS,
  );
}
