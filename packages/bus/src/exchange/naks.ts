import type { NatsConnection } from '@nats-io/transport-node';
import { MAPPED_ANSWERS } from './config.ts';

/**
 * Sends each `nak` with a delay again, with its delivery number back in place: `MAPPED_ANSWERS` makes the server ignore every `nak`.
 * While no pillar-api does this, such an event waits for the pause of its attempt.
 */
export function passOnDelayedNaks(connection: NatsConnection): void {
  connection.subscribe(MAPPED_ANSWERS, {
    queue: 'pillar-api',
    callback(error, message) {
      if (error !== null || connection.isClosed() || !/^-NAK\s.*[1-9]/u.test(message.string())) return;
      const words = message.subject.split('.');
      const delivery = words[7] ?? '';
      // With 0, the message would come back here for ever.
      if (/^[1-9]/u.test(delivery)) connection.publish(words.with(6, delivery).join('.'), message.data);
    },
  });
}
