import { setTimeout as sleep } from 'node:timers/promises';
import { ColonnadeError } from '@colonnade/contracts';
import type { Installation } from './installation.ts';
import { messageOf } from './text.ts';

const LIMIT_MS = 180_000;
const TELL_MS = 20_000;

/**
 * Retries for up to three minutes, and periodically reports what it is waiting for.
 * @throws ColonnadeError `unavailable` with the last error; a `misconfigured` error from `work` is rethrown immediately
 */
export async function retry<T>(
  { say, signal }: Installation,
  what: string,
  work: () => Promise<T>,
  tellMore = async () => '',
): Promise<T> {
  const start = Date.now();
  for (let told = start; ; await sleep(500, undefined, { signal })) {
    try {
      return await work();
    } catch (thrown) {
      if (thrown instanceof ColonnadeError && thrown.code === 'misconfigured') throw thrown;
      if (Date.now() - start > LIMIT_MS)
        throw new ColonnadeError(
          'unavailable',
          `gave up waiting for ${what}: ${messageOf(thrown)}${await tellMore()}`,
        );
      if (Date.now() - told < TELL_MS) continue;
      say(`waiting for ${what}: ${messageOf(thrown)}${await tellMore()}`);
      told = Date.now();
    }
  }
}

/**
 * Tries `work` at least once, and again until it succeeds or the time is up.
 * @returns the last error's message, or undefined after a success
 */
export async function tryFor(
  { signal }: Installation,
  limitMs: number,
  work: () => Promise<unknown>,
  everyMs = 500,
): Promise<string | undefined> {
  for (const start = Date.now(); ; await sleep(everyMs, undefined, { signal })) {
    const fault = await work().then(() => undefined, messageOf);
    if (fault === undefined || Date.now() - start >= limitMs) return fault;
  }
}
