/** Controls how the retry delay grows with repeated failures. */
export type BackoffOptions = {
  /** The delay after the first failure. */
  firstMs: number;
  /** The maximum delay. If unset, every delay is `firstMs`. */
  maxMs?: number;
  /** The multiplier from one delay to the next. Defaults to 2. */
  factor?: number;
  /**
   * Each delay is multiplied by a random number in this range, so that processes that failed together don't retry
   * together.
   */
  jitter?: readonly [least: number, most: number];
};

/** The standard jitter, which shortens a delay by up to a quarter. */
export const STANDARD_JITTER = [0.75, 1] as const;

/**
 * Returns the delay before the next attempt, in whole milliseconds.
 * @param failures the number of consecutive failures, starting at 1
 * @param random the position within the jitter range, from 0 to 1
 */
export function computeBackoffMs(
  failures: number,
  backoff: BackoffOptions,
  random: number = Math.random(),
): number {
  const { firstMs, maxMs = firstMs, factor = 2, jitter: [minJitter, maxJitter] = [1, 1] } = backoff;
  const baseDelayMs = Math.min(firstMs * factor ** Math.min(failures - 1, 64), maxMs);
  return Math.round(baseDelayMs * (minJitter + (maxJitter - minJitter) * random));
}
