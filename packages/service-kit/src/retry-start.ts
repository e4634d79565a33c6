import { setTimeout as sleep } from 'node:timers/promises';
import { ColonnadeError } from '@colonnade/contracts';
import { backoffMs } from './backoff.ts';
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
  const untilMs = performance.now() + RETRY_FOR_MS;
  let told: string | undefined;
  for (let failures = 1; ; failures += 1) {
    try {
      return await start();
    } catch (thrown) {
      if (!(thrown instanceof ColonnadeError) || !thrown.retryable || performance.now() > untilMs)
        throw thrown;
      if (thrown.message !== told) logger.warn({ reason: thrown.message }, 'waiting to start');
      told = thrown.message;
    }
    const pauseMs = backoffMs(failures, BACKOFF);
    if (await Promise.race([stop, sleep(pauseMs, undefined, { ref: false })])) return undefined;
  }
}
