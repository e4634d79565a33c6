import type { FallbackFitnessRegistry } from '@colonnade/service-kit/fitness';
import type { Redis } from 'ioredis';
import type { MergeHandler } from '../merge-handler.ts';
import { createMergerName } from '../merger-name.ts';
import { type BacklogMarks, createBacklogMarks } from './backlog-marks.ts';
import { createFitnessRegistry } from './fitness-registry.ts';
import {
  addRefresh,
  type PillarRefreshRequest,
  removeIdleConsumer,
  type StreamViolation,
} from './functions.ts';
import { type EntryOutcome, type HandleEntryDeps, handleEntry } from './handle-entry.ts';
import { createInFlightEntries, createWaitTimeTracker } from './in-flight.ts';
import { type BridgeEntry, getEntryTimeMs } from './messages.ts';
import { startReadLoop } from './read-loop.ts';
import type { RecoveryOptions } from './recovery.ts';
import { createRedis, fromRedisError, isUnknownFunctionError, type RedisConnectionConfig } from './redis.ts';
import { createBatchingReplyWriter } from './replies.ts';
import { type BridgeSession, createBridgeSession, type SessionTelemetry } from './session.ts';
import { createRequestStreamRegistry, createStreamViolationRecorder } from './streams.ts';

type BridgeOptions = MergeHandler & {
  redis: RedisConnectionConfig;
  requireSealed: boolean;
  /** The maximum number of requests handled at once. */
  concurrency: number;
  claimIdleMs: number;
  /** The merger reports that it is not ready while requests wait longer than this. */
  backlogMs: number;
  listMasters: () => Promise<readonly string[]>;
  openSeal: HandleEntryDeps['openSeal'];
  forwardStatus: HandleEntryDeps['forwardStatus'];
  /** Wakes the job that calls `session.heartbeat`. */
  wakeSession(): void;
  /** Runs on each new connection, before any request is read. Must not reject. */
  onConnected(): Promise<void>;
  /** While this is true, the bridge finishes its requests but takes no new ones. */
  isStandingDown(): boolean;
  telemetry: SessionTelemetry & {
    outcome(outcome: EntryOutcome): void;
    statusFailed: HandleEntryDeps['onStatusFailed'];
    claimed(entry: BridgeEntry): void;
    redisFailed(error: Error): void;
    streamRepaired(violation: StreamViolation): void;
    recordFailed(error: unknown): void;
  };
};

export type Bridge = AsyncDisposable & {
  session: Pick<BridgeSession, 'heartbeat' | 'failure' | 'getLastingFailure'>;
  /** The options for the jobs that recover requests and repair streams. */
  recovery: RecoveryOptions;
  /** The longest recent wait in Redis plus the longest recent wait for memory, in milliseconds. */
  longestWaitMs(): number;
  reservedBytes(): number;
  /** Stops reading, and answers the requests that were already read. */
  drain(): Promise<void>;
  /** Throws if the bridge is not working or has fallen behind. */
  check(): Promise<void>;
  /** Throws if Redis cannot be used. */
  ping(): Promise<void>;
  fallbackRegistry: FallbackFitnessRegistry;
  backlogMarks: BacklogMarks;
  refreshMasters(): Promise<void>;
  /**
   * Tells a master which minions to refresh.
   * @throws ColonnadeError `redis_unavailable`
   */
  addRefresh(refresh: PillarRefreshRequest): Promise<string>;
};

/** Answers the requests of all masters over Redis. Call `drain` before disposing. */
export function createBridge(options: BridgeOptions): Bridge {
  const { budget, telemetry, listMasters, isStandingDown } = options;
  const consumer = createMergerName();
  const [commands, reader] = connect(options, consumer);
  const recordStreamViolation = createStreamViolationRecorder(options.recordRefusal, telemetry.recordFailed);
  const streams = createRequestStreamRegistry((violation) => {
    telemetry.streamRepaired(violation);
    recordStreamViolation(violation);
  });
  const session = createBridgeSession({
    commands,
    streams,
    consumer,
    listMasters,
    telemetry,
    requireSealed: options.requireSealed,
    wake: options.wakeSession,
    onConnected: options.onConnected,
  });
  const backlog = createWaitTimeTracker();
  const handleDeps = createHandleDeps(options, commands, session);
  const inFlight = createInFlightEntries(options.concurrency, (entry) => handleEntry(entry, handleDeps));
  const longestWaitMs = () => backlog.oldestMs() + budget.longestWaitMs();
  let draining = false;

  const shared = { consumer, session, streams, inFlight };
  const onEntry = (entry: BridgeEntry) => backlog.recordAge(session.nowMs() - getEntryTimeMs(entry.id));
  const readLoop = startReadLoop({
    ...shared,
    reader,
    budget,
    isStandingDown,
    onEntry,
    onError: telemetry.redisFailed,
  });
  const recovery = {
    ...shared,
    commands,
    claimIdleMs: options.claimIdleMs,
    isDraining: () => draining || isStandingDown(),
    onClaimed: telemetry.claimed,
  };

  return {
    session,
    recovery,
    longestWaitMs,
    reservedBytes: budget.reservedBytes,
    async check() {
      if (session.failure !== undefined) throw new Error(session.failure);
      const waitedMs = longestWaitMs();
      if (waitedMs > options.backlogMs) throw new Error(`requests waited up to ${Math.round(waitedMs)} ms`);
      const fullMs = inFlight.fullMs();
      if (fullMs > options.backlogMs) throw new Error(`no room for a request for ${Math.round(fullMs)} ms`);
      // The checks above use the last known state. Only a ping detects a hung Redis.
      await commands.ping();
    },
    async ping() {
      if (session.failure !== undefined) throw new Error(session.failure);
      await commands.ping();
    },
    fallbackRegistry: createFitnessRegistry(commands, consumer),
    backlogMarks: createBacklogMarks(commands, consumer),
    refreshMasters: () => session.refreshMasters(),
    addRefresh: (refresh) => addRefresh(commands, refresh),
    async drain() {
      draining = true;
      session[Symbol.dispose]();
      await readLoop[Symbol.asyncDispose]();
      await inFlight.waitUntilIdle();
    },
    async [Symbol.asyncDispose]() {
      const removals = streams.masters.map((master) => removeIdleConsumer(commands, master, consumer, 0));
      await Promise.allSettled(removals);
      for (const connection of [commands, reader]) connection.disconnect();
    },
  };
}

/** Doesn't wait for the connections, because Redis may start later than the merger. */
function connect(
  { redis, telemetry }: BridgeOptions,
  name: string,
): readonly [commands: Redis, reader: Redis] {
  const connections = [createRedis(redis, 'commands', name), createRedis(redis, 'reader', name)] as const;
  for (const connection of connections) {
    connection.on('error', (error: Error) => telemetry.redisFailed(fromRedisError(error)));
    connection.connect().catch(() => {});
  }
  return connections;
}

function createHandleDeps(options: BridgeOptions, commands: Redis, session: BridgeSession): HandleEntryDeps {
  const storeReply = createBatchingReplyWriter(commands);
  return {
    budget: options.budget,
    merge: options.merge,
    recordRefusal: options.recordRefusal,
    openSeal: options.openSeal,
    forwardStatus: options.forwardStatus,
    onStatusFailed: options.telemetry.statusFailed,
    nowMs: session.nowMs,
    onOutcome: options.telemetry.outcome,
    async storeReply(reply) {
      try {
        return await storeReply(reply);
      } catch (error) {
        if (isUnknownFunctionError(error)) session.invalidate();
        throw fromRedisError(error);
      }
    },
  };
}
