import { hookRunnerSubject } from '@colonnade/contracts';
import type { Msg, NatsConnection } from '@nats-io/transport-node';

/** Carries messages between hook-runners. They may be lost, but are never repeated. */
export type HookRunnerChannel = Disposable & {
  /** Drops the message while disconnected, because the client would send it long after it was due. */
  send(to: string, text: string): void;
};

export function openRunnerChannel(
  connection: NatsConnection,
  isConnected: () => boolean,
  address: string,
  receive: (text: string) => void,
): HookRunnerChannel {
  const callback = (error: Error | null, message: Msg): void => {
    if (error === null) receive(message.string());
  };
  const subscription = connection.subscribe(hookRunnerSubject(address), { callback });
  return {
    send(to, text) {
      const isOpen = isConnected() && !connection.isDraining() && !connection.isClosed();
      if (isOpen) connection.publish(hookRunnerSubject(to), text);
    },
    // Draining fails only if the subscription or the connection has already ended.
    [Symbol.dispose]: () => void subscription.drain().catch(() => undefined),
  };
}
