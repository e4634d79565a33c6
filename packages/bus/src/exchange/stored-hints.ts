import type { NatsConnection } from '@nats-io/transport-node';

/**
 * This subject exists only in pillar-api's own account on the exchange, where it needs no permission. A hint holds the
 * sender's ID and a stream's name.
 */
const SUBJECT = 'colonnade.stored.v1';

type StoredHints = {
  /** Tells every instance, including this one, that a stream on the bus has a new event. Hints can get lost. */
  announceStored(stream: string): void;
  watchStored(listener: (stream: string) => void): Disposable;
};

/** @param hasAudience whether another instance would receive a hint and use it */
export function openStoredHints(connection: NatsConnection, hasAudience: () => boolean): StoredHints {
  const self = crypto.randomUUID();
  const listeners = new Set<(stream: string) => void>();
  const unsentStreams = new Set<string>();
  const send = (stream: string): void => {
    unsentStreams.delete(stream);
    if (hasAudience()) connection.publish(SUBJECT, `${self} ${stream}`);
  };
  return {
    announceStored(stream) {
      for (const listener of listeners) listener(stream);
      if (!hasAudience() || unsentStreams.has(stream)) return;
      // The events that are confirmed in one turn of the event loop share a hint.
      unsentStreams.add(stream);
      setImmediate(send, stream);
    },
    watchStored(listener) {
      listeners.add(listener);
      const subscription = connection.subscribe(SUBJECT, {
        callback(error, message) {
          if (error !== null) return;
          const [from, stream = ''] = message.string().split(' ');
          if (from !== self) listener(stream);
        },
      });
      return {
        [Symbol.dispose]() {
          listeners.delete(listener);
          subscription.unsubscribe();
        },
      };
    },
  };
}
