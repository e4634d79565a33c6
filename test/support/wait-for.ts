import { setTimeout as delay } from 'node:timers/promises';
import { inspect } from 'node:util';

export type WaitOptions = {
  /**
   * How long to keep trying, in milliseconds. Only a failing test should reach this limit, so make it generous for slow
   * machines.
   */
  limitMs?: number;
  /** The pause between attempts, in milliseconds. By default, it grows from 25 to 200 as the wait goes on. */
  everyMs?: number;
};

/**
 * Polls `condition` until it returns something truthy, and returns that. An exception counts as "not yet".
 * @throws Error that says what was awaited, for how long, and the result of the last attempt
 */
export async function waitFor<T>(
  description: string,
  condition: () => T | Promise<T>,
  { limitMs = 30_000, everyMs }: WaitOptions = {},
): Promise<NonNullable<T>> {
  const start = Date.now();
  const deadline = start + limitMs;
  let lastResult = 'nothing';
  let cause: unknown;
  do {
    try {
      const result = await condition();
      if (result) return result;
      lastResult = inspect(result, { depth: 3 });
      cause = undefined;
    } catch (error) {
      lastResult = error instanceof Error ? `${error.name}: ${error.message}` : inspect(error);
      cause = error;
    }
    await delay(everyMs ?? Math.min(200, Math.max(25, (Date.now() - start) / 20)));
  } while (Date.now() < deadline);
  throw new Error(`waited ${limitMs} ms for ${description}; the last look gave ${lastResult}`, { cause });
}
