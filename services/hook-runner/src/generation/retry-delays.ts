import { type Backoff, backoffMs } from '@colonnade/service-kit/backoff';

/** How long the next generation waits: at most, and at least, however many changes come meanwhile. Milliseconds. */
export type Pause = { atMostMs: number; atLeastMs: number; failures: number };

/** The first pause after a failure that may pass by itself. */
export const RETRY_MS = 5000;
const LONGEST_MS = 10 * 60 * 1000;
/** From the second failure on, a change does not bring the next generation at once either. */
const AFTER_CHANGE: Backoff = { firstMs: 5000, maxMs: 60_000 };

/**
 * The pause after a generation that was stopped or broke off. It grows, because the generations may cause their own failure.
 * @param failures in a row, for the same reason
 */
export function pauseAfterFailure(failures: number, firstMs: number, chance: number = Math.random()): Pause {
  const atMostMs = growingMs(failures, firstMs, chance);
  const atLeastMs = failures < 2 ? 0 : Math.min(backoffMs(failures - 1, AFTER_CHANGE), atMostMs);
  return { atMostMs, atLeastMs, failures };
}

/**
 * The pause before the next try of minions that have failed so often, milliseconds. Other minions do not wait for them.
 * @param chance from 0 to 1, shared by the minions of one generation, so that they are tried together
 */
export function retryInMs(tries: number, chance: number): number {
  return growingMs(tries, RETRY_MS, chance);
}

function growingMs(failures: number, firstMs: number, chance: number): number {
  return Math.min(backoffMs(failures, { firstMs, maxMs: LONGEST_MS, jitter: [1, 1.2] }, chance), LONGEST_MS);
}
