import { randomUUID } from 'node:crypto';
import { connect, type NatsConnection } from '@nats-io/transport-node';

const user = 'witness-of-the-faults';
const pass = randomUUID();

/**
 * Adds a user with full permissions to a NATS configuration, because none of Colonnade's own users can read every
 * stream.
 */
export function addObserverUser(configText: string): string {
  return configText.replace('users: [', `users: [\n      { user: "${user}", password: "${pass}" }`);
}

/**
 * Connects as the user that `addObserverUser` adds.
 * @param urls a comma-separated list
 */
export function connectNatsObserver(urls: string): Promise<NatsConnection> {
  const reconnectForever = { maxReconnectAttempts: -1, reconnectTimeWait: 100, ignoreAuthErrorAbort: true };
  return connect({ servers: urls.split(','), user, pass, ...reconnectForever });
}
