import { ColonnadeError } from '@colonnade/contracts';
import { retry } from './retry.ts';
import type { Logger } from './telemetry.ts';

/** Long enough that a supervisor won't mistake the resulting restarts for a crash loop. */
const RETRY_FOR_MS = 120_000;
const BACKOFF = { firstMs: 250, maxMs: 5000 };

/**
 * Keeps trying to start a service for two minutes while NATS or its store is unavailable. Logs each reason once.
 * @returns undefined if `stop` resolves first
 * @throws the last error from `start`
 */
export async function retryStart<T>(
  start: () => Promise<T>,
  stop: Promise<string>,
  logger: Logger,
): Promise<T | undefined> {
  const stopping = new AbortController();
  const { signal } = stopping;
  void stop.then(() => stopping.abort());
  let told: string | undefined;
  const onFailure = ({ message }: Error): void => {
    if (message !== told) logger.warn({ reason: message }, 'waiting to start');
    told = message;
  };
  const isTransient = (thrown: unknown): boolean => thrown instanceof ColonnadeError && thrown.retryable;
  try {
    return await retry({ limitMs: RETRY_FOR_MS, pause: BACKOFF, signal, isTransient, onFailure }, start);
  } catch (thrown) {
    if (signal.aborted && (thrown as Error).name === 'AbortError') return undefined;
    throw thrown;
  }
}
