import { randomBytes } from 'node:crypto';
import { GET_PILLAR_EVENT, type ServiceVitals } from '@colonnade/contracts';
import type { Redis } from 'ioredis';
import { fromRedisError, ON_REPLICA_EVENT } from '../bridge/redis.ts';
import { createConnectionStatus } from '../connection-status.ts';
import type { RequestClaimStore } from './claims.ts';

/** Tracks whether this merger is subscribed to Salt.Box's channel and allowed to reply. */
export type SaltBoxSubscription = Disposable & {
  /** Subscribes, and detects a hung connection. Never rejects, but reports failures through `getFailure`. */
  heartbeat(): Promise<void>;
  /** The reason why the subscription is not working, if any. */
  getFailure(): string | undefined;
  /** The failure, or else the channel's number of subscribers at the last heartbeat. */
  vitals(): ServiceVitals;
  /** Reports a failed command, so that the next heartbeat checks the permissions again. */
  fail(error: unknown): void;
};

export type SubscriptionTelemetry = {
  subscribed(): void;
  unusable(reason: string): void;
  countFailed(reason: string): void;
};

type SubscriptionOptions = {
  commands: Redis;
  subscriber: Redis;
  claims: RequestClaimStore;
  telemetry: SubscriptionTelemetry;
  /** Wakes the job that calls `heartbeat`. */
  wake(): void;
};

/** Opens both connections without waiting, because Redis may start later. Disposing closes only the subscriber. */
export function openSubscription(options: SubscriptionOptions): SaltBoxSubscription {
  const { commands, subscriber, claims, telemetry, wake } = options;
  const status = createConnectionStatus(telemetry.subscribed);
  let isOpen = true;
  const fail = (error: unknown): void => {
    if (isOpen) status.fail(fromRedisError(error).message, telemetry.unusable);
  };
  const countStatus = createConnectionStatus(() => {});
  let subscribers: number | undefined;
  // The count is only for health, so a Redis user without that right must not keep the merger from answering.
  const countSubscribers = async (): Promise<void> => {
    try {
      subscribers = Number((await commands.pubsub('NUMSUB', GET_PILLAR_EVENT))[1]);
      countStatus.succeed();
    } catch (error) {
      subscribers = undefined;
      if (isOpen) countStatus.fail(fromRedisError(error).message, telemetry.countFailed);
    }
  };
  const connections = [commands, subscriber];
  for (const connection of connections) {
    connection.on('error', fail);
    // Keep an earlier error, which is more informative.
    connection.on('close', () => status.getFailure() ?? fail(new Error('not connected')));
    connection.on('ready', wake);
    connection.connect().catch(() => {});
  }
  // This changes nothing, but unlike a ping it fails on a replica.
  const tryWriting = () => commands.set('colonnade:salt-box:probe', '', 'XX');
  // A subscriber cannot tell that its server was demoted, so it reconnects once the other connection can write again.
  let wasOnReplica = false;
  commands.on(ON_REPLICA_EVENT, () => {
    wasOnReplica = true;
  });
  return {
    async heartbeat() {
      if (!isOpen || connections.some(({ status }) => status !== 'ready')) return;
      try {
        // Test the permissions by publishing an empty reply to a random channel, which needs the same permissions as a
        // real reply.
        if (status.getFailure() !== undefined) await claims.publish(randomBytes(11).toString('hex'), '');
        if (wasOnReplica) {
          await tryWriting();
          wasOnReplica = false;
          return subscriber.disconnect(isOpen);
        }
        // Subscribing again changes nothing, and so serves as a ping.
        await Promise.all([tryWriting(), subscriber.subscribe(GET_PILLAR_EVENT)]);
        status.succeed();
        await countSubscribers();
      } catch (error) {
        fail(error);
      }
    },
    getFailure: status.getFailure,
    vitals() {
      const failure = status.getFailure();
      if (failure !== undefined) return { salt_box_fault: failure };
      return subscribers === undefined ? {} : { salt_box_subscribers: subscribers };
    },
    fail,
    [Symbol.dispose]() {
      isOpen = false;
      subscriber.disconnect();
    },
  };
}
