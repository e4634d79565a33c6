import { BRIDGE_ALIVE_KEY, ColonnadeError } from '@colonnade/contracts';
import { withTimeout } from '@colonnade/service-kit';
import type { Redis } from 'ioredis';
import { createConnectionStatus } from '../connection-status.ts';
import { checkRedis } from './check-redis.ts';
import { loadFunctions } from './functions.ts';
import { fromRedisError, isReplicaError, ON_REPLICA_EVENT } from './redis.ts';
import type { RequestStreamRegistry } from './streams.ts';

/** Tracks whether the bridge can use the Redis that it is connected to. */
export type BridgeSession = Disposable & {
  /**
   * Prepares the connection if necessary, and signals that a merger is alive. Never rejects, but sets `failure`
   * instead.
   */
  heartbeat(): Promise<void>;
  /** The reason why Redis cannot be used, if any. */
  readonly failure: string | undefined;
  /** Returns `failure` once it has lasted too long to be a startup or a failover. */
  getLastingFailure(): string | undefined;
  /** Makes the session prepare Redis again, for when Redis has lost the functions or consumer groups. */
  invalidate(): void;
  /** Reads the list of masters again. @throws ColonnadeError `redis_unavailable` */
  refreshMasters(): Promise<void>;
  /**
   * Redis's clock in milliseconds since the epoch, accurate to one round trip. Never compare it with this host's clock.
   */
  nowMs(): number;
};

export type SessionTelemetry = {
  refused(reason: string): void;
  /** Called once for each problem that the bridge can work with. */
  warned(reason: string): void;
  prepared(): void;
  lost(reason: string): void;
};

type SessionOptions = {
  commands: Redis;
  streams: RequestStreamRegistry;
  consumer: string;
  requireSealed: boolean;
  listMasters: () => Promise<readonly string[]>;
  telemetry: SessionTelemetry;
  /** Wakes the job that calls `heartbeat`. */
  wake(): void;
  onConnected(): Promise<void>;
};

/** The alive key expires this long after the last heartbeat from any merger. */
const ALIVE_TTL_MS = 5000;
/** How often to recheck Redis's settings, which can be changed while it runs. */
const RECHECK_MS = 30_000;
/**
 * How long a merger that already knows its masters waits for a fresh list. The wait is short because a host failure may
 * take down the store's primary along with Redis.
 */
const RELIST_TIMEOUT_MS = 1000;

const ON_REPLICA_REASON =
  'this Redis is a read-only replica: unless a failover is under way, point REDIS_URL at the primary, or check REDIS_SENTINELS';

/**
 * Prepares each connection by checking settings and creating functions and groups before anything is read. It also
 * signals that a merger is alive, and keeps checking a misconfigured Redis.
 */
export function createBridgeSession(options: SessionOptions): BridgeSession {
  const { commands, telemetry, wake, requireSealed } = options;
  const loggedWarnings = new Set<string>();
  let isLeavingReplica = false;
  const status = createConnectionStatus(telemetry.prepared);
  let checkedAtMs = Number.NEGATIVE_INFINITY;
  let clock = { redisMs: Date.now(), atMs: performance.now() };

  const fail = (reason: string, notify: (reason: string) => void): void => {
    status.fail(reason, notify);
    checkedAtMs = Number.NEGATIVE_INFINITY;
  };
  const relist = () =>
    withTimeout(options.listMasters(), RELIST_TIMEOUT_MS, () => new Error('the store is slow'));
  const prepare = async (): Promise<void> => {
    const shouldProbeCommands = status.getFailure() !== undefined;
    const { faults, warnings } = await checkRedis(commands, { requireSealed, shouldProbeCommands });
    for (const warning of new Set(warnings).difference(loggedWarnings)) {
      loggedWarnings.add(warning);
      telemetry.warned(warning);
    }
    if (faults.length > 0)
      throw new ColonnadeError('misconfigured', `this Redis cannot be used: ${faults.join('; ')}`);
    await loadFunctions(commands);
    await updateStreams(options.streams.masters.length === 0 ? options : { ...options, listMasters: relist });
    if (shouldProbeCommands) await options.onConnected();
    checkedAtMs = performance.now();
  };
  const heartbeat = async (): Promise<void> => {
    if (commands.status !== 'ready') return;
    try {
      if (performance.now() - checkedAtMs > RECHECK_MS) await prepare();
      clock = await refreshHeartbeat(options);
      status.succeed();
    } catch (error) {
      fail(
        isLeavingReplica || isReplicaError(error) ? ON_REPLICA_REASON : fromRedisError(error).message,
        telemetry.refused,
      );
    }
  };
  const onClose = () => {
    fail(isLeavingReplica ? ON_REPLICA_REASON : 'not connected', telemetry.lost);
    isLeavingReplica = false;
  };
  commands.on(ON_REPLICA_EVENT, () => {
    isLeavingReplica = true;
  });
  commands.on('ready', wake);
  commands.on('close', onClose);

  return {
    heartbeat,
    get failure() {
      return status.getFailure();
    },
    getLastingFailure: status.getLastingFailure,
    invalidate() {
      fail("Redis lost the bridge's functions or consumer groups", telemetry.lost);
      wake();
    },
    refreshMasters: () => updateStreams(options).catch((error) => Promise.reject(fromRedisError(error))),
    nowMs: () => clock.redisMs + (performance.now() - clock.atMs),
    [Symbol.dispose]() {
      commands.off('ready', wake);
      commands.off('close', onClose);
    },
  };
}

/** If the store is down, the known streams are still read, so that masters get `unavailable` rather than silence. */
async function updateStreams({ streams, commands, listMasters }: SessionOptions): Promise<void> {
  await streams.update(commands, await listMasters().catch(() => undefined));
}

/** Refreshes the alive key and reads Redis's clock. */
async function refreshHeartbeat({
  commands,
  consumer,
}: SessionOptions): Promise<{ redisMs: number; atMs: number }> {
  const sentAtMs = performance.now();
  const [[seconds, micros]] = await Promise.all([
    commands.time(),
    commands.set(BRIDGE_ALIVE_KEY, consumer, 'PX', ALIVE_TTL_MS),
  ]);
  const redisMs = Number(seconds) * 1000 + Math.floor(Number(micros) / 1000);
  return { redisMs, atMs: (sentAtMs + performance.now()) / 2 };
}
