import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import { ColonnadeError } from '@colonnade/contracts';
import { type Backoff, backoffMs } from '@colonnade/service-kit/backoff';
import { Redis, type RedisOptions } from 'ioredis';

export type RedisAddress = {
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
  /** The name to expect in the server's certificate. Defaults to the host in `url`. */
  serverName?: string | undefined;
};

/** How long a command may take before the bridge counts as unavailable. */
const COMMAND_TIMEOUT_MS = 2000;
/** This is short because the client keeps trying the lost host's Sentinel and Redis during a failover. */
const SEARCH_TIMEOUT_MS = 1000;
const RECONNECT: Backoff = { firstMs: 100, maxMs: 500, jitter: [0.5, 1] };

/**
 * Creates an unopened connection that reconnects indefinitely. Commands fail immediately while it is down, because a
 * queued reply would arrive too late.
 */
export function createRedis(
  address: RedisAddress,
  use: 'reader' | 'commands' | 'subscriber',
  name: string,
): Redis {
  const redis = new Redis({
    ...whereIs(address),
    ...(address.user === undefined ? {} : { username: address.user }),
    ...(address.password === undefined ? {} : { password: address.password }),
    connectionName: `${name}-${use}`,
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
    enableAutoPipelining: use === 'commands',
    ...(use !== 'reader' && { commandTimeout: COMMAND_TIMEOUT_MS }),
    // A command timeout leaves the socket open, and the client only looks for a new primary once the socket closes.
    socketTimeout: 2 * COMMAND_TIMEOUT_MS,
    retryStrategy: (attempt) => backoffMs(attempt, RECONNECT),
  });
  // When client buffers together exceed their limit, Redis disconnects the largest client. Opt out, so that it drops
  // the master that is flooding it and not the merger.
  redis.on('ready', () => void redis.call('CLIENT', 'NO-EVICT', 'ON').catch(() => {}));
  return redis;
}

/** Creates an unopened connection to one Sentinel, which does not reconnect. */
export function createSentinel(address: RedisAddress, where: { host: string; port: number }): Redis {
  const { sentinelUsername: username, sentinelPassword: password, sentinelTLS: tls } = whereIs(address);
  return new Redis({
    ...where,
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

function whereIs({ url, sentinels, caFile, serverName }: RedisAddress): RedisOptions {
  const { hostname: host, port, protocol } = new URL(url);
  const isTls = protocol === 'rediss:';
  if (sentinels === undefined) {
    return {
      host,
      port: Number(port || 6379),
      ...(isTls ? { tls: tlsOptions(caFile, serverName ?? host) } : {}),
    };
  }
  const tls = tlsOptions(caFile);
  return {
    sentinels: [...sentinels.hosts],
    name: sentinels.name,
    ...(sentinels.user === undefined ? {} : { sentinelUsername: sentinels.user }),
    ...(sentinels.password === undefined ? {} : { sentinelPassword: sentinels.password }),
    // A Sentinel that hangs must not keep the client from asking the next one.
    sentinelCommandTimeout: COMMAND_TIMEOUT_MS,
    connectTimeout: SEARCH_TIMEOUT_MS,
    ...(isTls ? { tls, sentinelTLS: tls, enableTLSForSentinelMode: true } : {}),
    // The primary has been demoted, so ask the Sentinels again.
    reconnectOnError: (error) => error.message.startsWith('READONLY'),
  };
}

/** An IP address cannot be sent as a server name, but the certificate is still checked against it. */
function tlsOptions(caFile: string | undefined, host = ''): ConnectionOptions {
  return Object.defineProperties(host !== '' && isIP(host) === 0 ? { servername: host } : {}, {
    ...(caFile === undefined ? {} : { ca: { get: rereadOnUse(caFile), enumerable: true } }),
  });
}

/**
 * Returns a function that rereads the CA file. The client copies its options for each connection, so a new CA takes
 * effect without a restart. The function must not throw if the file is briefly missing, because that would close the
 * client.
 */
function rereadOnUse(file: string): () => Buffer {
  let last = readFileSync(file);
  return () => {
    try {
      last = readFileSync(file);
    } catch {
      // The previous content may still work.
    }
    return last;
  };
}

/**
 * Converts a client error to a ColonnadeError. The original is dropped on purpose, because it carries the command's
 * arguments, which can include a reply's plaintext.
 */
export function fromRedisError(thrown: unknown): ColonnadeError {
  if (thrown instanceof ColonnadeError) return thrown;
  // A host name with several addresses fails with an AggregateError that has no message of its own.
  const first: unknown = thrown instanceof AggregateError ? thrown.errors[0] : thrown;
  const message = first instanceof Error ? first.message : 'unknown error';
  return new ColonnadeError('redis_unavailable', `Redis: ${message.slice(0, 200)}`);
}

export function isNoGroup(thrown: unknown): boolean {
  return thrown instanceof Error && thrown.message.startsWith('NOGROUP');
}

/** True if Redis has lost the bridge's functions, after a restart or a flush. */
export function isUnknownFunction(thrown: unknown): boolean {
  return thrown instanceof Error && /Function not found/u.test(thrown.message);
}

/**
 * Runs XCLAIM and returns the fields as bytes. `xclaimBuffer` exists but has no type, and the generic `callBuffer`
 * loses the command's name under automatic pipelining.
 */
export function claimBuffers(redis: Redis, ...args: readonly (string | number)[]): Promise<unknown> {
  return (redis as Redis & { xclaimBuffer(...args: readonly unknown[]): Promise<unknown> }).xclaimBuffer(
    ...args,
  );
}

/** The Redis settings that keep plaintext off the disk and out of logs, and prevent requests from being evicted. */
const REQUIRED: Readonly<Record<string, string>> = {
  save: '',
  appendonly: 'no',
  'maxmemory-policy': 'noeviction',
  'repl-diskless-sync': 'yes',
  'crash-log-enabled': 'no',
  'crash-memcheck-enabled': 'no',
  // The slow log stores the arguments of commands.
  'slowlog-log-slower-than': '-1',
};
/** Valkey 8.1 and later have these extra logs, which store the beginning of each argument. */
const REQUIRED_WHERE_KNOWN: Readonly<Record<string, string>> = { 'commandlog-request-larger-than': '-1' };
const MIN_MAJOR = 7;

/**
 * Checks Redis's version and configuration.
 * @throws ColonnadeError `misconfigured`, naming every wrong setting and its required value
 */
export async function checkRedis(redis: Redis): Promise<void> {
  const faults = [...(await checkVersion(redis)), ...(await checkSettings(redis))];
  if (faults.length > 0) {
    throw new ColonnadeError('misconfigured', `this Redis is not safe for secrets: ${faults.join('; ')}`);
  }
}

async function checkVersion(redis: Redis): Promise<readonly string[]> {
  const info = await redis.info('server');
  const version = /redis_version:(\d+)/u.exec(info)?.[1];
  if (Number(version) < MIN_MAJOR) return [`it is version ${version}, but 7.0 or later is required`];
  // Valkey calls the field `server_mode`.
  return /(?:redis|server)_mode:cluster/u.test(info)
    ? ['it runs in cluster mode, which the bridge does not support']
    : [];
}

async function checkSettings(redis: Redis): Promise<readonly string[]> {
  const names = Object.keys({ ...REQUIRED, ...REQUIRED_WHERE_KNOWN });
  const flat = (await redis.config('GET', ...names)) as string[];
  const actual = new Map<string, string>();
  for (let i = 0; i + 1 < flat.length; i += 2) actual.set(flat[i] as string, flat[i + 1] as string);
  const known = Object.entries(REQUIRED_WHERE_KNOWN).filter(([name]) => actual.has(name));
  return [...Object.entries(REQUIRED), ...known].flatMap(([name, wanted]) => {
    const value = actual.get(name);
    return value === wanted ? [] : [`${name} is "${value ?? 'hidden'}" and must be "${wanted}"`];
  });
}
