import { LIMITS, toColonnadeError } from '@colonnade/contracts';
import { createRedis, type RedisConnectionConfig } from '../bridge/redis.ts';
import type { MergeHandler } from '../merge-handler.ts';
import { createMergerName } from '../merger-name.ts';
import { createRequestClaimStore } from './claims.ts';
import {
  handleMessage,
  type MessageDeps,
  type SaltBoxOutcome,
  type SaltBoxRequest,
} from './handle-message.ts';
import { parseSaltBoxMessage } from './messages.ts';
import { createSemaphore } from './semaphore.ts';
import { openSubscription, type SaltBoxSubscription, type SubscriptionTelemetry } from './subscription.ts';
import { readMasterToken } from './tokens.ts';

/** Why a message gets no reply from this merger. */
export type DropReason = 'unreadable' | 'no_token' | 'overloaded';

type ListenerOptions = MergeHandler & {
  redis: RedisConnectionConfig;
  tokensDir: string;
  concurrency: number;
  claimIdleMs: number;
  /** Wakes the job that calls `heartbeat`. */
  wake(): void;
  /** While this is true, the listener leaves new messages to the other mergers, which receive them too. */
  isStandingDown(): boolean;
  telemetry: SubscriptionTelemetry & {
    dropped(reason: DropReason, fields: { master?: string; reason?: string }): void;
    takenOver(request: Pick<SaltBoxRequest, 'master'>): void;
    ended(request: Pick<SaltBoxRequest, 'master' | 'startedMs' | 'asked'>, outcome: SaltBoxOutcome): void;
  };
};

export type SaltBoxListener = Disposable &
  Pick<SaltBoxSubscription, 'heartbeat' | 'vitals'> & {
    /** Renews the claims on the requests that this merger is handling. Never rejects. */
    renewClaims(): Promise<void>;
    renewEveryMs: number;
    /** Throws if the listener is not working. */
    check(): Promise<void>;
    /** Stops listening, and waits for the requests that were already received. */
    drain(): Promise<void>;
  };

/** A third of the timeout of Salt.Box's master. */
const MAX_LEASE_MS = 1000;

/** Answers Salt.Box's master module on Salt.Box's Redis. Call `drain` before disposing. */
export function createSaltBoxListener(options: ListenerOptions): SaltBoxListener {
  const { redis, telemetry, wake } = options;
  const name = createMergerName();
  const commands = createRedis(redis, 'commands', name);
  const subscriber = createRedis(redis, 'subscriber', name);
  const leaseMs = Math.min(options.claimIdleMs, MAX_LEASE_MS);
  const claims = createRequestClaimStore(commands, name, leaseMs);
  const subscription = openSubscription({ commands, subscriber, claims, telemetry, wake });
  const deps: MessageDeps = {
    budget: options.budget,
    merge: options.merge,
    recordRefusal: options.recordRefusal,
    claims,
    slots: createSemaphore(options.concurrency),
    claimed: new Set(),
    pollIntervalMs: Math.ceil(leaseMs / 3),
    onTakenOver: telemetry.takenOver,
  };
  const inFlight = new Map<string, Promise<void>>();

  subscriber.on('messageBuffer', (_channel: Buffer, bytes: Buffer) => {
    if (options.isStandingDown()) return;
    if (inFlight.size >= LIMITS.saltBoxOpenRequests) return telemetry.dropped('overloaded', {});
    const request = readRequest(bytes, options);
    if (request === undefined || inFlight.has(request.replyTo)) return;
    const task = handleMessage(request, deps).then((outcome) => {
      inFlight.delete(request.replyTo);
      if (outcome.code === 'lost') subscription.fail(outcome.error);
      telemetry.ended(request, outcome);
    });
    inFlight.set(request.replyTo, task);
  });

  return {
    heartbeat: subscription.heartbeat,
    vitals: subscription.vitals,
    renewEveryMs: deps.pollIntervalMs,
    async renewClaims() {
      await Promise.all(Array.from(deps.claimed, claims.claim)).catch(subscription.fail);
    },
    async check() {
      const failure = subscription.getFailure();
      if (failure !== undefined) throw new Error(failure);
      await commands.ping();
    },
    async drain() {
      subscription[Symbol.dispose]();
      while (inFlight.size > 0) await Promise.all(inFlight.values());
    },
    [Symbol.dispose]() {
      subscription[Symbol.dispose]();
      commands.disconnect();
    },
  };
}

/**
 * Returns undefined for a message that should be ignored. A merger without the master's token doesn't reply, since
 * another merger may have the token.
 */
function readRequest(bytes: Buffer, { tokensDir, telemetry }: ListenerOptions): SaltBoxRequest | undefined {
  const startedMs = performance.now();
  const message = parseSaltBoxMessage(bytes);
  if (message === undefined) return void telemetry.dropped('unreadable', {});
  const { master } = message;
  try {
    return { ...message, token: readMasterToken(tokensDir, master), startedMs };
  } catch (error) {
    return void telemetry.dropped('no_token', { master, reason: toColonnadeError(error).message });
  }
}
