import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { type ConnectionOptions, createSecureContext } from 'node:tls';
import { ColonnadeError } from '@colonnade/contracts';
import { type BackoffOptions, computeBackoffMs } from '@colonnade/service-kit/backoff';
import { checkKeyPair } from '@colonnade/service-kit/watch-files';
import { Redis, type RedisOptions } from 'ioredis';

export type RedisConnectionConfig = {
  /** The Sentinels to ask for Redis's address. If set, the host and port in `url` are ignored. */
  sentinels?:
    | {
        hosts: readonly { host: string; port: number }[];
        name: string;
        user?: string | undefined;
        password?: string | undefined;
      }
    | undefined;
  /** `redis://host:port`, or `rediss://` for TLS. */
  url: string;
  user: string | undefined;
  password: string | undefined;
  /** A PEM file with the server's CA. Defaults to the system's trusted CAs. */
  caFile: string | undefined;
  /** PEM files with a client certificate and its key, for Redis and the Sentinels. */
  certFile?: string | undefined;
  keyFile?: string | undefined;
  /** The name to expect in the server's certificate. Defaults to the host in `url`. */
  serverName?: string | undefined;
};

/** How long a command may take before the bridge counts as unavailable. */
const COMMAND_TIMEOUT_MS = 2000;
/** This is short because the client keeps trying the lost host's Sentinel and Redis during a failover. */
const SEARCH_TIMEOUT_MS = 1000;
const REPLICA_PAUSE_MS = 500;
const RECONNECT: BackoffOptions = { firstMs: 100, maxMs: 500, jitter: [0.5, 1] };

/** A connection emits this just before it leaves a server that turned out to be a replica. */
export const ON_REPLICA_EVENT = 'replica';

/**
 * Creates an unopened connection that reconnects indefinitely. Commands fail immediately while it is down, because a
 * queued reply would arrive too late.
 */
export function createRedis(
  address: RedisConnectionConfig,
  purpose: 'reader' | 'commands' | 'subscriber',
  name: string,
): Redis {
  let pauseMs = 0;
  const redis: Redis = new Redis({
    ...toConnectionOptions(address),
    ...(address.user === undefined ? {} : { username: address.user }),
    ...(address.password === undefined ? {} : { password: address.password }),
    connectionName: `${name}-${purpose}`,
    // Redis 7.0 doesn't support CLIENT SETINFO.
    disableClientInfo: true,
    // Use RESP2, so that replies have the same shape on every server.
    protocol: 2,
    lazyConnect: true,
    enableOfflineQueue: false,
    // The caller resubscribes on its own, so that it notices if Redis refuses.
    autoResubscribe: false,
    autoResendUnfulfilledCommands: false,
    maxRetriesPerRequest: 0,
    enableAutoPipelining: purpose === 'commands',
    ...(purpose !== 'reader' && { commandTimeout: COMMAND_TIMEOUT_MS }),
    // A command timeout leaves the socket open, and the client only looks for a new primary once the socket closes.
    socketTimeout: 2 * COMMAND_TIMEOUT_MS,
    // A demoted primary keeps its clients, but a new connection may lead to its successor.
    reconnectOnError(error) {
      if (!isReplicaError(error)) return false;
      redis.emit(ON_REPLICA_EVENT);
      // Connecting succeeds, so the backoff would never grow while the address leads to a replica.
      if (address.sentinels === undefined) pauseMs = REPLICA_PAUSE_MS;
      return true;
    },
    retryStrategy(attempt) {
      const waitMs = pauseMs || computeBackoffMs(attempt, RECONNECT);
      pauseMs = 0;
      return waitMs;
    },
  });
  // When client buffers together exceed their limit, Redis disconnects the largest client. Opt out, so that it drops
  // the master that is flooding it and not the merger.
  redis.on('ready', () => void redis.call('CLIENT', 'NO-EVICT', 'ON').catch(() => {}));
  return redis;
}

/** Creates an unopened connection to one Sentinel, which does not reconnect. */
export function createSentinel(
  address: RedisConnectionConfig,
  endpoint: { host: string; port: number },
): Redis {
  const {
    sentinelUsername: username,
    sentinelPassword: password,
    sentinelTLS: tls,
  } = toConnectionOptions(address);
  return new Redis({
    ...endpoint,
    ...(username && { username }),
    ...(password && { password }),
    ...(tls && { tls }),
    disableClientInfo: true,
    protocol: 2,
    lazyConnect: true,
    enableReadyCheck: false,
    retryStrategy: () => null,
    connectTimeout: 2 * COMMAND_TIMEOUT_MS,
    commandTimeout: 2 * COMMAND_TIMEOUT_MS,
  });
}

function toConnectionOptions(address: RedisConnectionConfig): RedisOptions {
  const { url, sentinels, serverName } = address;
  const { hostname: host, port, protocol } = new URL(url);
  const isTls = protocol === 'rediss:';
  if (sentinels === undefined) {
    return {
      host,
      port: Number(port || 6379),
      ...(isTls ? { tls: buildTlsOptions(address, serverName ?? host) } : {}),
    };
  }
  const tls = buildTlsOptions(address);
  return {
    sentinels: [...sentinels.hosts],
    name: sentinels.name,
    ...(sentinels.user === undefined ? {} : { sentinelUsername: sentinels.user }),
    ...(sentinels.password === undefined ? {} : { sentinelPassword: sentinels.password }),
    // A Sentinel that hangs must not keep the client from asking the next one.
    sentinelCommandTimeout: COMMAND_TIMEOUT_MS,
    connectTimeout: SEARCH_TIMEOUT_MS,
    ...(isTls ? { tls, sentinelTLS: tls, enableTLSForSentinelMode: true } : {}),
  };
}

/** An IP address cannot be sent as a server name, but the certificate is still checked against it. */
function buildTlsOptions({ caFile, certFile, keyFile }: RedisConnectionConfig, host = ''): ConnectionOptions {
  const options: ConnectionOptions = host !== '' && isIP(host) === 0 ? { servername: host } : {};
  const defineGetter = (name: keyof ConnectionOptions, get: () => Buffer) =>
    Object.defineProperty(options, name, { get, enumerable: true });
  if (caFile !== undefined)
    defineGetter(
      'ca',
      rereadOnUse(() => readFileSync(caFile)),
    );
  if (certFile === undefined || keyFile === undefined) return options;
  // The client reads `cert` first, so `key` always comes from the same pair.
  const readPair = rereadOnUse(() => readKeyPair(certFile, keyFile));
  let pair = readPair();
  defineGetter('cert', () => {
    pair = readPair();
    return pair.cert;
  });
  return defineGetter('key', () => pair.key);
}

/** @throws ColonnadeError `misconfigured` */
function readKeyPair(certFile: string, keyFile: string): { cert: Buffer; key: Buffer } {
  checkKeyPair(certFile, keyFile);
  const pair = { cert: readFileSync(certFile), key: readFileSync(keyFile) };
  // A file may have been replaced since the check.
  createSecureContext(pair);
  return pair;
}

/**
 * Returns a function that rereads TLS files. The client copies its options for each connection, so new files take
 * effect without a restart. The function must not throw while a file is being replaced, because that would close the
 * client.
 */
function rereadOnUse<T>(read: () => T): () => T {
  let lastValue = read();
  return () => {
    try {
      lastValue = read();
    } catch {
      // The previous content may still work.
    }
    return lastValue;
  };
}

/**
 * Converts a client error to a ColonnadeError. The original is dropped on purpose, because it carries the command's
 * arguments, which can include a reply's plaintext.
 */
export function fromRedisError(error: unknown): ColonnadeError {
  if (error instanceof ColonnadeError) return error;
  // A host name with several addresses fails with an AggregateError that has no message of its own.
  const firstError: unknown = error instanceof AggregateError ? error.errors[0] : error;
  const message = firstError instanceof Error ? firstError.message : 'unknown error';
  const reason = /alert (?:certificate|bad certificate|unknown ca)/u.test(message)
    ? 'it requires a valid client certificate from a CA that it trusts: for the bridge, check REDIS_CERT_FILE and REDIS_KEY_FILE'
    : message.slice(0, 200);
  return new ColonnadeError('redis_unavailable', `Redis: ${reason}`);
}

export function isReplicaError(error: unknown): boolean {
  return error instanceof Error && /^(?:READONLY|MASTERDOWN) /u.test(error.message);
}

export function isNoGroupError(error: unknown): boolean {
  return error instanceof Error && error.message.startsWith('NOGROUP');
}

/** True if Redis has lost the bridge's functions, after a restart or a flush. */
export function isUnknownFunctionError(error: unknown): boolean {
  return error instanceof Error && /Function not found/u.test(error.message);
}

/**
 * Runs XCLAIM and returns the fields as bytes. `xclaimBuffer` exists but has no type, and the generic `callBuffer`
 * loses the command's name under automatic pipelining.
 */
export function xclaimBuffers(redis: Redis, ...args: readonly (string | number)[]): Promise<unknown> {
  return (redis as Redis & { xclaimBuffer(...args: readonly unknown[]): Promise<unknown> }).xclaimBuffer(
    ...args,
  );
}
