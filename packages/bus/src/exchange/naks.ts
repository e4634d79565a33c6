import type { NatsConnection } from '@nats-io/transport-node';
import { MAPPED_ACK_SUBJECT } from './config.ts';

/**
 * Resends each delayed `nak` with its delivery number restored, because `MAPPED_ACK_SUBJECT` makes the server ignore every
 * `nak`. If no pillar-api is running, the event waits for its normal retry delay instead.
 */
export function forwardDelayedNaks(connection: NatsConnection): void {
  connection.subscribe(MAPPED_ACK_SUBJECT, {
    queue: 'pillar-api',
    callback(error, message) {
      if (error !== null || connection.isClosed() || !/^-NAK\s.*[1-9]/u.test(message.string())) return;
      const tokens = message.subject.split('.');
      const delivery = tokens[7] ?? '';
      // With a delivery number of 0, the message would loop back here forever.
      if (/^[1-9]/u.test(delivery)) connection.publish(tokens.with(6, delivery).join('.'), message.data);
    },
  });
}
