import type { NatsConnection } from '@nats-io/transport-node';
import { fromNatsError } from './wire-error.ts';

/**
 * Waits until the server has the connection's subscriptions.
 * @throws ColonnadeError `bus_unavailable` if the connection drops, so that a starting service tries again
 */
export function confirmSubscriptions(connection: NatsConnection): Promise<void> {
  return connection.flush().catch((error: unknown) => {
    throw fromNatsError(error, 'subscribing');
  });
}
