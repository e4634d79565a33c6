import { ColonnadeError } from '@colonnade/contracts';
import type { NatsConnection } from '@nats-io/transport-node';

const PING_TIMEOUT_MS = 1000;

/**
 * Checks the server with a round trip, because the socket to a hung server looks open for half a minute. Concurrent
 * callers share one PING, and none waits longer than a second.
 */
export function createPing(connection: Pick<NatsConnection, 'rtt'>): () => Promise<void> {
  let pendingPing: Promise<number> | undefined;
  return async () => {
    pendingPing ??= connection.rtt().finally(() => {
      pendingPing = undefined;
    });
    const timeout = Promise.withResolvers<never>();
    const timer = setTimeout(
      () => timeout.reject(createUnavailableError(`NATS does not answer within ${PING_TIMEOUT_MS} ms`)),
      PING_TIMEOUT_MS,
    );
    try {
      await Promise.race([pendingPing, timeout.promise]);
    } catch (error) {
      throw error instanceof ColonnadeError
        ? error
        : createUnavailableError('the bus is not connected', error);
    } finally {
      clearTimeout(timer);
    }
  };
}

function createUnavailableError(message: string, cause?: unknown): ColonnadeError {
  return new ColonnadeError('bus_unavailable', message, cause === undefined ? {} : { cause });
}
