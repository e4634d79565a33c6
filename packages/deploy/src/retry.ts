import { ColonnadeError } from '@colonnade/contracts';
import { poll, retry as retryFor } from '@colonnade/service-kit/retry';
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
  const explain = async (thrown: unknown) => `waiting for ${what}: ${messageOf(thrown)}${await tellMore()}`;
  let toldMs = performance.now();
  const onFailure = async (thrown: unknown): Promise<void> => {
    if (performance.now() - toldMs < TELL_MS) return;
    say(await explain(thrown));
    toldMs = performance.now();
  };
  try {
    return await retryFor({ limitMs: LIMIT_MS, pause: 500, signal, isTransient, onFailure }, () => work());
  } catch (thrown) {
    if (!isTransient(thrown) || signal.aborted) throw thrown;
    throw new ColonnadeError('unavailable', `gave up ${await explain(thrown)}`);
  }
}

function isTransient(thrown: unknown): boolean {
  return !(thrown instanceof ColonnadeError && thrown.code === 'misconfigured');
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
  let fault: string | undefined;
  // The last attempt begins after the limit, so that `work` gets all of that time.
  await poll({ limitMs: limitMs + everyMs, pause: everyMs, signal }, async () => {
    fault = await work().then(() => undefined, messageOf);
    return fault === undefined;
  });
  return fault;
}
