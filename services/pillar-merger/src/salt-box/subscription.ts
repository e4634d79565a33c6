import { randomBytes } from 'node:crypto';
import { BRIDGE_EVENT } from '@colonnade/contracts';
import type { Redis } from 'ioredis';
import { fromRedisError } from '../bridge/redis.ts';
import { createVerdict } from '../verdict.ts';
import type { Claims } from './claims.ts';

/** Whether this merger hears Salt.Box's channel, and may answer. */
export type Subscription = Disposable & {
  /** Subscribes, and finds a connection that hangs. Never rejects: a failure becomes `fault`. */
  beat(): Promise<void>;
  /** Undefined while it works, else why not. */
  fault(): string | undefined;
  /** A command failed. The next beat tries the rights again. */
  fail(thrown: unknown): void;
};

export type SubscriptionEvents = { subscribed(): void; unusable(reason: string): void };

type SubscriptionOptions = {
  commands: Redis;
  subscriber: Redis;
  claims: Claims;
  events: SubscriptionEvents;
  /** Wakes the job that calls `beat`. */
  wake(): void;
};

/** Opens both connections, and waits for neither: Redis may come later. Disposing closes only the subscriber. */
export function openSubscription(options: SubscriptionOptions): Subscription {
  const { commands, subscriber, claims, events, wake } = options;
  const verdict = createVerdict(events.subscribed);
  let isOpen = true;
  const fail = (thrown: unknown): void => {
    if (isOpen) verdict.fail(fromRedisError(thrown).message, events.unusable);
  };
  const connections = [commands, subscriber];
  for (const connection of connections) {
    connection.on('error', fail);
    // An error that came first says more.
    connection.on('close', () => verdict.fault() ?? fail(new Error('not connected')));
    connection.on('ready', wake);
    connection.connect().catch(() => {});
  }
  return {
    async beat() {
      if (!isOpen || connections.some(({ status }) => status !== 'ready')) return;
      try {
        // An empty reply to nobody needs every right that a real one needs.
        if (verdict.fault() !== undefined) await claims.publish(randomBytes(11).toString('hex'), '');
        // Subscribing again changes nothing, and so serves as a ping.
        await Promise.all([commands.ping(), subscriber.subscribe(BRIDGE_EVENT)]);
        verdict.succeed();
      } catch (thrown) {
        fail(thrown);
      }
    },
    fault: verdict.fault,
    fail,
    [Symbol.dispose]() {
      isOpen = false;
      subscriber.disconnect();
    },
  };
}
