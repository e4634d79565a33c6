import { ColonnadeError } from '@colonnade/contracts';
import { poll, retry } from '@colonnade/service-kit/retry';
import type { Installation } from './installation.ts';
import { getErrorMessage } from './text.ts';

const TIMEOUT_MS = 180_000;
const REPORT_INTERVAL_MS = 20_000;

/**
 * Retries for up to three minutes, and periodically reports what it is waiting for.
 * @throws ColonnadeError `unavailable` with the last error; a `misconfigured` error from `work` is rethrown immediately
 */
export async function retryWithProgress<T>(
  { print, signal }: Installation,
  label: string,
  work: () => Promise<T>,
  getDetails = async () => '',
): Promise<T> {
  const explain = async (error: unknown) =>
    `waiting for ${label}: ${getErrorMessage(error)}${await getDetails()}`;
  let lastReportMs = performance.now();
  const onFailure = async (error: unknown): Promise<void> => {
    if (performance.now() - lastReportMs < REPORT_INTERVAL_MS) return;
    print(await explain(error));
    lastReportMs = performance.now();
  };
  try {
    return await retry({ timeoutMs: TIMEOUT_MS, pause: 500, signal, isTransient, onFailure }, () => work());
  } catch (error) {
    if (!isTransient(error) || signal.aborted) throw error;
    throw new ColonnadeError('unavailable', `gave up ${await explain(error)}`);
  }
}

export function isTransient(error: unknown): boolean {
  return !(error instanceof ColonnadeError && error.code === 'misconfigured');
}

/**
 * Tries `work` at least once, and again until it succeeds or the time is up.
 * @returns the last error's message, or undefined after a success
 */
export async function tryUntilTimeout(
  { signal }: Installation,
  timeoutMs: number,
  work: () => Promise<unknown>,
  intervalMs = 500,
): Promise<string | undefined> {
  let failure: string | undefined;
  // The last attempt begins after the limit, so that `work` gets all of that time.
  await poll({ timeoutMs: timeoutMs + intervalMs, pause: intervalMs, signal }, async () => {
    failure = await work().then(() => undefined, getErrorMessage);
    return failure === undefined;
  });
  return failure;
}
