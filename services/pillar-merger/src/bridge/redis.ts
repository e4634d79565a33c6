import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import { ColonnadeError } from '@colonnade/contracts';
import { type Backoff, backoffMs } from '@colonnade/service-kit/backoff';
import { Redis, type RedisOptions } from 'ioredis';

export type RedisAddress = {
  /** The sentinels that know where Redis is. With them, the host and port in `url` are ignored. */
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
  /** PEM of the authorities that may sign the server's certificate; undefined: the system's. */
  caFile: string | undefined;
};

/** How long a command may take before the bridge counts as unavailable. */
const COMMAND_TIMEOUT_MS = 2000;
/** During a failover the client keeps meeting the lost host: its Sentinel, and its Redis until another is promoted. */
const SEARCH_TIMEOUT_MS = 1000;
const RECONNECT: Backoff = { firstMs: 100, maxMs: 500, jitter: [0.5, 1] };

/**
 * One connection to a Redis, not yet opened. It reconnects for ever; while there is no connection every
 * command fails at once, since an answer that waits in a queue would come too late.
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
    // Unknown to Redis 7.0.
    disableClientInfo: true,
    // Replies of one known shape, whatever the server speaks.
    protocol: 2,
    lazyConnect: true,
    enableOfflineQueue: false,
    // Its owner subscribes again, and so learns of a refusal.
    autoResubscribe: false,
    autoResendUnfulfilledCommands: false,
    maxRetriesPerRequest: 0,
    enableAutoPipelining: use === 'commands',
    ...(use !== 'reader' && { commandTimeout: COMMAND_TIMEOUT_MS }),
    // A command that is given up leaves its socket open. Only a closed one makes the client ask for the Redis that is there now.
    socketTimeout: 2 * COMMAND_TIMEOUT_MS,
    retryStrategy: (attempt) => backoffMs(attempt, RECONNECT),
  });
  // When all clients' buffers are over their limit, Redis closes the largest client. That should be the flooding
  // master, not the merger that reads its entries.
  redis.on('ready', () => void redis.call('CLIENT', 'NO-EVICT', 'ON').catch(() => {}));
  return redis;
}

function whereIs({ url, sentinels, caFile }: RedisAddress): RedisOptions {
  const { hostname: host, port, protocol } = new URL(url);
  const isTls = protocol === 'rediss:';
  if (sentinels === undefined) {
    return { host, port: Number(port || 6379), ...(isTls ? { tls: tlsOptions(caFile, host) } : {}) };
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
    // The one that was the master is a replica now: ask the Sentinels again.
    reconnectOnError: (error) => error.message.startsWith('READONLY'),
  };
}

/** An address is no server name; the certificate is checked against it all the same. */
function tlsOptions(caFile: string | undefined, host = ''): ConnectionOptions {
  return Object.defineProperties(host !== '' && isIP(host) === 0 ? { servername: host } : {}, {
    ...(caFile === undefined ? {} : { ca: { get: readAnew(caFile), enumerable: true } }),
  });
}

/** The client copies the options for each connection, so a new authority needs no restart. A file that is away for a moment would end it. */
function readAnew(file: string): () => Buffer {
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
 * Turns what the client throws into our error. The original is dropped on purpose: it carries the arguments of the
 * command, and those of a reply hold plaintext.
 */
export function fromRedisError(thrown: unknown): ColonnadeError {
  if (thrown instanceof ColonnadeError) return thrown;
  // A name with several addresses fails with one error for each, and no message of its own.
  const first: unknown = thrown instanceof AggregateError ? thrown.errors[0] : thrown;
  const message = first instanceof Error ? first.message : 'unknown fault';
  return new ColonnadeError('redis_unavailable', `Redis: ${message.slice(0, 200)}`);
}

export function isNoGroup(thrown: unknown): boolean {
  return thrown instanceof Error && thrown.message.startsWith('NOGROUP');
}

/** The library of functions is gone: Redis was restarted or flushed. */
export function isUnknownFunction(thrown: unknown): boolean {
  return thrown instanceof Error && /Function not found/u.test(thrown.message);
}

/**
 * XCLAIM with the fields as bytes. The method is there and only its type is missing; the general `callBuffer` loses the
 * command's name where commands are pipelined by themselves.
 */
export function claimBuffers(redis: Redis, ...args: readonly (string | number)[]): Promise<unknown> {
  return (redis as Redis & { xclaimBuffer(...args: readonly unknown[]): Promise<unknown> }).xclaimBuffer(
    ...args,
  );
}

/** What the bridge's Redis must be set to, so that plaintext reaches no disk or log and no request is evicted. */
const REQUIRED: Readonly<Record<string, string>> = {
  save: '',
  appendonly: 'no',
  'maxmemory-policy': 'noeviction',
  'repl-diskless-sync': 'yes',
  'crash-log-enabled': 'no',
  'crash-memcheck-enabled': 'no',
  // Its entries hold the arguments of commands.
  'slowlog-log-slower-than': '-1',
};
/** Logs of Valkey 8.1 and later, which Redis does not know. Their entries hold the beginning of each argument. */
const REQUIRED_WHERE_KNOWN: Readonly<Record<string, string>> = { 'commandlog-request-larger-than': '-1' };
const MIN_MAJOR = 7;

/**
 * Asks Redis how it is set up.
 * @throws ColonnadeError `misconfigured` that names every setting that is wrong and what it must be
 */
export async function checkRedis(redis: Redis): Promise<void> {
  const faults = [...(await checkVersion(redis)), ...(await checkSettings(redis))];
  if (faults.length > 0) {
    throw new ColonnadeError('misconfigured', `this Redis must not carry secrets: ${faults.join('; ')}`);
  }
}

async function checkVersion(redis: Redis): Promise<readonly string[]> {
  const info = await redis.info('server');
  const version = /redis_version:(\d+)/u.exec(info)?.[1];
  if (Number(version) < MIN_MAJOR) return [`it is version ${version}, 7.0 or later is needed`];
  return /redis_mode:cluster/u.test(info) ? ['it runs as a cluster, which the bridge does not use'] : [];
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
