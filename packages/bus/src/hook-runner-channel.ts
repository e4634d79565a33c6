import { hookRunnerSubject } from '@colonnade/contracts';
import type { Msg, NatsConnection } from '@nats-io/transport-node';
import { subscribeWhenPermitted } from './refused-subjects.ts';

/** Carries messages between hook-runners. They may be lost, but are never repeated. */
export type HookRunnerChannel = Disposable & {
  /** Drops the message while disconnected, because the client would send it long after it was due. */
  send(to: string, text: string): void;
  /** Whether the server's configuration is too old to permit the channel. It opens once that changes. */
  isRefused(): boolean;
};

export function openRunnerChannel(
  connection: NatsConnection,
  isConnected: () => boolean,
  address: string,
  receive: (text: string) => void,
): HookRunnerChannel {
  const refusedSubjects = new Set<string>();
  const callback = (error: Error | null, message: Msg): void => {
    if (error === null) receive(message.string());
  };
  const subscription = subscribeWhenPermitted(
    connection,
    hookRunnerSubject(address),
    { callback },
    refusedSubjects,
  );
  return {
    send(to, text) {
      const isOpen = isConnected() && !connection.isDraining() && !connection.isClosed();
      if (isOpen && refusedSubjects.size === 0) connection.publish(hookRunnerSubject(to), text);
    },
    isRefused: () => refusedSubjects.size > 0,
    // Draining fails only without a connection, which ends the subscription too.
    [Symbol.dispose]: () => void subscription.drain().catch(() => undefined),
  };
}
