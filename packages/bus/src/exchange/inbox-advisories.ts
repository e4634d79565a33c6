import type { NatsConnection } from '@nats-io/transport-node';
import { INBOX_STREAM_PREFIX } from './config.ts';

/**
 * `exhausted` means that an event has run out of attempts. After `reset`, the inbox may have been replaced or may have
 * forgotten its waiting pulls.
 */
type InboxAdvisory = 'exhausted' | 'reset';
type Listener = (advisory: InboxAdvisory) => void;

const ADVISORIES: Readonly<Record<string, InboxAdvisory>> = {
  'CONSUMER.MAX_DELIVERIES.*.*': 'exhausted',
  'CONSUMER.LEADER_ELECTED.*.*': 'reset',
  'CONSUMER.DELETED.*.*': 'reset',
  'STREAM.DELETED.*': 'reset',
};

/**
 * Follows the server's advisories, so that idle inboxes need no polling. An advisory can be lost, so listeners must
 * still check now and then.
 * @returns a function that adds a listener for one service's inbox
 */
export function watchInboxes(
  connection: NatsConnection,
): (service: string, onAdvisory: Listener) => Disposable {
  const listeners = new Set<{ stream: string; onAdvisory: Listener }>();
  for (const [subject, advisory] of Object.entries(ADVISORIES))
    connection.subscribe(`$JS.EVENT.ADVISORY.${subject}`, {
      callback(error, message) {
        if (error !== null) return;
        const streamName = message.subject.split('.')[5];
        for (const { stream, onAdvisory } of listeners) if (stream === streamName) onAdvisory(advisory);
      },
    });
  void (async () => {
    for await (const { type } of connection.status())
      if (type === 'disconnect' || type === 'reconnect')
        for (const { onAdvisory } of listeners) onAdvisory('reset');
  })();
  return (service, onAdvisory) => {
    const listener = { stream: `${INBOX_STREAM_PREFIX}${service}`, onAdvisory };
    listeners.add(listener);
    return { [Symbol.dispose]: () => void listeners.delete(listener) };
  };
}
