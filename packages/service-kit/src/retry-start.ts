import { ColonnadeError } from '@colonnade/contracts';
import { retry } from './retry.ts';

/** Long enough that a supervisor won't mistake the resulting restarts for a crash loop. */
const RETRY_TIMEOUT_MS = 120_000;
const BACKOFF = { firstMs: 250, maxMs: 5000 };

/**
 * Kubernetes starts the services together with their servers, so the pods that `deploy` writes set this variable. They
 * wait until the servers are provisioned, for as long as their startup probes allow.
 */
export const shouldWaitForSetup = (env: NodeJS.ProcessEnv): boolean =>
  env.COLONNADE_WAIT_FOR_SETUP === 'true';

/**
 * Keeps trying to start a service for two minutes while NATS or its store is unavailable. Logs each reason once.
 * @returns undefined if `stop` resolves first
 * @throws the last error from `start`
 */
export async function retryStart<T>(
  start: (stopping: AbortSignal) => Promise<T>,
  stop: Promise<string>,
  logger: { warn(fields: object, message: string): void },
  env: NodeJS.ProcessEnv = process.env,
): Promise<T | undefined> {
  const stopping = new AbortController();
  const { signal } = stopping;
  void stop.then(() => stopping.abort());
  let lastMessage: string | undefined;
  const onFailure = ({ message }: Error): void => {
    if (message !== lastMessage) logger.warn({ reason: message }, 'waiting to start');
    lastMessage = message;
  };
  const isWaitingForSetup = shouldWaitForSetup(env);
  const timeoutMs = isWaitingForSetup ? Number.POSITIVE_INFINITY : RETRY_TIMEOUT_MS;
  const isTransient = (error: unknown): boolean =>
    error instanceof ColonnadeError &&
    (error.retryable || (isWaitingForSetup && error.reason === 'not_set_up'));
  try {
    return await retry({ timeoutMs, pause: BACKOFF, signal, isTransient, onFailure }, () => start(signal));
  } catch (error) {
    if (signal.aborted && (error as Error).name === 'AbortError') return undefined;
    throw error;
  }
}
