import { setTimeout as delay } from 'node:timers/promises';
import { inspect } from 'node:util';

export type WaitOptions = {
  /**
   * How long to keep trying, in milliseconds. Only a failing test should reach this limit, so make it generous for slow
   * machines.
   */
  limitMs?: number;
  /** The pause between attempts, in milliseconds. By default, it grows from 25 to 200 if they are costly. */
  everyMs?: number;
};

/**
 * Polls `condition` until it returns something truthy, and returns that. An exception counts as "not yet".
 * @throws Error that says what was awaited, for how long, and the result of the last attempt
 */
export async function waitFor<T>(
  what: string,
  condition: () => T | Promise<T>,
  { limitMs = 30_000, everyMs }: WaitOptions = {},
): Promise<NonNullable<T>> {
  const deadline = Date.now() + limitMs;
  const startMs = performance.now();
  let fastestMs = Number.POSITIVE_INFINITY;
  let last = 'nothing';
  let cause: unknown;
  do {
    const attemptMs = performance.now();
    try {
      const result = await condition();
      if (result) return result;
      last = inspect(result, { depth: 3 });
      cause = undefined;
    } catch (error) {
      last = error instanceof Error ? `${error.name}: ${error.message}` : inspect(error);
      cause = error;
    }
    const nowMs = performance.now();
    fastestMs = Math.min(fastestMs, nowMs - attemptMs);
    await delay(everyMs ?? choosePauseMs(fastestMs, nowMs - startMs));
  } while (Date.now() < deadline);
  throw new Error(`waited ${limitMs} ms for ${what}; the last look gave ${last}`, { cause });
}

/**
 * Polling the API every 25 ms takes a third of a core, so costly attempts are spaced out, but by no more than a
 * twentieth of the wait so far. The fastest attempt stands for their cost, because load only makes the others slower.
 */
function choosePauseMs(fastestMs: number, waitedMs: number): number {
  return Math.max(25, Math.min(20 * fastestMs, waitedMs / 20, 200));
}
