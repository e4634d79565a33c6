import { randomUUID } from 'node:crypto';
import { connect, type NatsConnection } from '@nats-io/transport-node';

const user = 'witness-of-the-faults';
const pass = randomUUID();

/** Adds a user who may do everything to a NATS configuration. No user of Colonnade may read all streams. */
export function withWitness(configText: string): string {
  return configText.replace('users: [', `users: [\n      { user: "${user}", password: "${pass}" }`);
}

/** Connects as that user. @param urls separated by commas */
export function connectWitness(urls: string): Promise<NatsConnection> {
  const forEver = { maxReconnectAttempts: -1, reconnectTimeWait: 100, ignoreAuthErrorAbort: true };
  return connect({ servers: urls.split(','), user, pass, ...forEver });
}
