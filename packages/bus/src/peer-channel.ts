import {
  ALL_PEERS_RECIPIENT,
  decode,
  encodeOrdered,
  type PeerChannel,
  peerSubject,
  zPeerMessage,
} from '@colonnade/contracts';
import type { Msg, NatsConnection } from '@nats-io/transport-node';
import type { BusLogger } from './logger.ts';

/**
 * Opens the channel on which processes compare clocks and fitness. It doesn't use replies, because services must not be
 * able to publish to each other's inboxes. If the server's configuration is too old to permit it, it stays silent.
 */
export function openPeerChannel(
  connection: NatsConnection,
  { user, logger, isConnected }: { user: string; logger: BusLogger; isConnected(): boolean },
): PeerChannel {
  let resubscribe = (): void => {};
  return {
    send(recipient, message) {
      if (!isConnected() || connection.isDraining()) return;
      resubscribe();
      connection.publish(peerSubject(user, recipient), encodeOrdered(zPeerMessage, message));
    },
    listen(id, receive) {
      const callback = (error: Error | null, { subject, data }: Msg): void => {
        if (error) return;
        try {
          receive(subject.split('.').at(-2) ?? '', decode(zPeerMessage, data));
        } catch (err) {
          logger.warn({ subject, err }, 'ignored a message from another process');
        }
      };
      const subscribe = () =>
        [ALL_PEERS_RECIPIENT, id].map((recipient) =>
          connection.subscribe(peerSubject('*', recipient), { callback }),
        );
      const unsubscribe = (): void => {
        for (const subscription of subscriptions) subscription.unsubscribe();
      };
      let subscriptions = subscribe();
      // A refusal closes a subscription, but the server may have loaded a newer configuration since.
      resubscribe = () => {
        if (!subscriptions.some((subscription) => subscription.isClosed())) return;
        unsubscribe();
        subscriptions = subscribe();
      };
      return {
        [Symbol.dispose]() {
          resubscribe = () => {};
          unsubscribe();
        },
      };
    },
  };
}
