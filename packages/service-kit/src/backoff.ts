/** How a pause grows while something fails again and again. */
export type Backoff = {
  /** The pause after the first failure, milliseconds. */
  firstMs: number;
  /** The pause stops growing here. Without it, every pause is `firstMs`. */
  maxMs?: number;
  /** Each pause is so many times the one before: 2 unless set. */
  factor?: number;
  /** Each pause is multiplied by a random number in this range, so that processes that failed together come apart. */
  jitter?: readonly [least: number, most: number];
};

/** The usual jitter: up to a quarter is taken off. */
export const JITTER = [0.75, 1] as const;

/**
 * The pause before the next try, in whole milliseconds.
 * @param failures in a row, from 1
 * @param chance from 0 to 1: the place in the range of the jitter
 */
export function backoffMs(failures: number, backoff: Backoff, chance: number = Math.random()): number {
  const { firstMs, maxMs = firstMs, factor = 2, jitter: [least, most] = [1, 1] } = backoff;
  const grownMs = Math.min(firstMs * factor ** Math.min(failures - 1, 64), maxMs);
  return Math.round(grownMs * (least + (most - least) * chance));
}
