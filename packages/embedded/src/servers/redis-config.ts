import { createHash } from 'node:crypto';
import { ColonnadeError, LIMITS } from '@colonnade/contracts';

export type RedisConfig = {
  dir: string;
  aclFile: string;
  port: number;
  unixSocket?: string | undefined;
  maxMemoryMb: number;
  /** Extra lines for redis.conf, such as TLS settings. */
  extra: string;
};

/**
 * Renders the configuration of the bridge's Redis. That server briefly holds plaintext, so none of its data may reach a
 * disk through snapshots, append-only files, replication files, crash logs or the slow log.
 */
export function renderRedisConfig({
  dir,
  aclFile,
  port,
  unixSocket,
  maxMemoryMb,
  extra,
}: RedisConfig): string {
  const lines = [
    'bind 127.0.0.1',
    `port ${port}`,
    ...(unixSocket ? [`unixsocket ${quote(unixSocket)}`, 'unixsocketperm 700'] : []),
    `dir ${quote(dir)}`,
    `aclfile ${quote(aclFile)}`,
    'daemonize no',
    'save ""',
    'appendonly no',
    'shutdown-on-sigterm nosave',
    'shutdown-on-sigint nosave',
    'repl-diskless-sync yes',
    'repl-diskless-load swapdb',
    'crash-log-enabled no',
    'crash-memcheck-enabled no',
    'slowlog-log-slower-than -1',
    // Limit how much memory one client can consume in Redis and in the mergers. See packages/contracts/src/limits.ts
    // for the calculation.
    `proto-max-bulk-len ${LIMITS.redisBulkBytes}`,
    `client-query-buffer-limit ${LIMITS.redisQueryBufferBytes}`,
    `maxmemory-clients ${LIMITS.redisClientsBytes}`,
    `maxmemory ${maxMemoryMb}mb`,
    'maxmemory-policy noeviction',
    extra,
    // The launcher watches the log to see when the server is ready.
    'loglevel notice',
  ];
  return `${lines.join('\n')}\n`;
}

/**
 * Returns the redis.conf lines that only some servers accept. Valkey also ships a `redis-server`, and since 8.1 it logs
 * large requests and replies.
 * @param version the output of `redis-server --version`, or an image name
 */
export function getValkeyCommandLogSettings(version: string): string[] {
  const hasCommandLog =
    /valkey/iu.test(version) && !/(?:v=|:)(?:7\b|8\.0\b)/u.test(version.replace(/ sha=.*/su, ''));
  return hasCommandLog ? ['commandlog-request-larger-than -1', 'commandlog-reply-larger-than -1'] : [];
}

/**
 * Renders an ACL file that disables anonymous access and defines one administrator plus the given users. It contains
 * password hashes, never passwords.
 * @throws ColonnadeError `bad_request` if a rule contains a line break
 */
export function renderRedisAcl(adminUser: string, adminPassword: string, users: readonly string[]): string {
  const hash = createHash('sha256').update(adminPassword).digest('hex');
  if (users.some((line) => /[\r\n]/.test(line))) {
    throw new ColonnadeError('bad_request', 'a Redis ACL rule must be a single line');
  }
  const lines = ['user default off', `user ${adminUser} on #${hash} ~* &* +@all`, ...users];
  return `${lines.join('\n')}\n`;
}

function quote(text: string): string {
  return `"${text.replace(/["\\]/g, '\\$&')}"`;
}
