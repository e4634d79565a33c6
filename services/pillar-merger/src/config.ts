import { isIP } from 'node:net';
import { auditPolicySettings } from '@colonnade/audit';
import { ColonnadeError } from '@colonnade/contracts';
import { storeSettings, withStoreUrl } from '@colonnade/estate-store/settings';
import { PILLARENV_POLICIES } from '@colonnade/merge';
import {
  busSettings,
  byteCount,
  commaSeparated,
  filePath,
  fileWatchSettings,
  hostAndPort,
  type InferConfig,
  logSettings,
  milliseconds,
  oneOf,
  opsServerSettings,
  optionalSecretSetting,
  optionalSetting,
  plainText,
  readConfig,
  setting,
  trueOrFalse,
  urlWithProtocol,
  wholeNumber,
} from '@colonnade/service-kit';

export const mergerSettings = {
  ...storeSettings,
  cache: setting('CACHE', oneOf(['on', 'off']), {
    help: '`off` disables caching. Required if other programs write to the store',
    default: 'on',
  }),
  cacheBytes: setting('CACHE_BYTES', byteCount(), {
    help: 'Approximate size of the cache, in bytes',
    default: '134217728',
  }),
  pillarenvPolicy: setting('PILLARENV_POLICY', oneOf(PILLARENV_POLICIES), {
    help: '`entitled`: a minion can only read its own environments. `trust`: it can read any environment, including the secrets of every collection and task',
    default: 'entitled',
  }),
  redisUrl: setting('REDIS_URL', urlWithProtocol('redis:', 'rediss:'), {
    help: 'Redis for the Salt masters: `redis://host:port`, or `rediss://…` for TLS',
    default: 'redis://127.0.0.1:6379',
  }),
  redisSentinels: optionalSetting('REDIS_SENTINELS', commaSeparated(hostAndPort, { min: 1 }), {
    help: 'Comma-separated `host:port` list of Sentinels. Overrides the host and port in `REDIS_URL`',
  }),
  redisSentinelName: setting('REDIS_SENTINEL_NAME', plainText, {
    help: 'Name under which the Sentinels monitor Redis',
    default: 'colonnade-bridge',
  }),
  redisSentinelUser: optionalSetting('REDIS_SENTINEL_USER', plainText, { help: 'Sentinel user' }),
  redisSentinelPassword: optionalSecretSetting('REDIS_SENTINEL_PASSWORD', {
    help: 'Password of the Sentinel user',
  }),
  redisUser: optionalSetting('REDIS_USER', plainText, { help: 'Redis user' }),
  redisPassword: optionalSecretSetting('REDIS_PASSWORD', { help: 'Password of the Redis user' }),
  redisCaFile: optionalSetting('REDIS_CA_FILE', filePath, {
    help: 'CA certificate for Redis, used with `rediss://`',
  }),
  redisCertFile: optionalSetting('REDIS_CERT_FILE', filePath, {
    help: 'Client certificate for a Redis or Sentinel that requires one',
  }),
  redisKeyFile: optionalSetting('REDIS_KEY_FILE', filePath, { help: 'Private key for `REDIS_CERT_FILE`' }),
  bridgeKeyFiles: optionalSetting('BRIDGE_KEY_FILES', commaSeparated(filePath, { min: 1 }), {
    help: 'Comma-separated list of private key files (mode 0600) for sealed requests, with the current key first. `colonnade bridge-key` creates one',
  }),
  requireSealed: setting('BRIDGE_REQUIRE_SEALED', trueOrFalse, {
    help: 'Refuse requests from masters without `bridge_key`',
    default: 'false',
  }),
  concurrency: setting('MERGER_CONCURRENCY', wholeNumber({ min: 1, max: 4096 }), {
    help: 'Maximum number of requests handled at once. Fewer are merged at once if their pillars are large',
    default: '256',
  }),
  // Below 100 ms, mergers would spend most of their time looking for requests to take over.
  claimIdleMs: setting('MERGER_CLAIM_IDLE_MS', milliseconds({ min: 100, max: 3000 }), {
    help: "Milliseconds before a dead merger's request is taken over. Keep it within a third of the masters' timeout",
    default: '600',
  }),
  backlogMs: setting('MERGER_BACKLOG_MS', milliseconds(), {
    help: 'The service is not ready while requests wait longer than this many milliseconds',
    default: '1000',
  }),
  saltBoxRedisUrl: optionalSetting('SALT_BOX_REDIS_URL', urlWithProtocol('redis:', 'rediss:'), {
    help: "Salt.Box's Redis: `redis://host:port`, or `rediss://…` for TLS. Set it to answer Salt.Box's master module",
  }),
  saltBoxRedisUser: optionalSetting('SALT_BOX_REDIS_USER', plainText, { help: "User for Salt.Box's Redis" }),
  saltBoxRedisPassword: optionalSecretSetting('SALT_BOX_REDIS_PASSWORD', {
    help: "Password for Salt.Box's Redis",
  }),
  saltBoxRedisCaFile: optionalSetting('SALT_BOX_REDIS_CA_FILE', filePath, {
    help: "CA certificate for Salt.Box's Redis, used with `rediss://`",
  }),
  saltBoxRedisServerName: optionalSetting('SALT_BOX_REDIS_SERVER_NAME', plainText, {
    help: "Name to expect in the certificate of Salt.Box's Redis, usually `redis-salt`. Defaults to the host in the URL",
  }),
  saltBoxTokensDir: optionalSetting('SALT_BOX_TOKENS_DIR', filePath, {
    help: "Folder with one token file (mode 0600) for each of Salt.Box's masters, named after the master",
  }),
  ...auditPolicySettings,
  ...busSettings('pillar-merger'),
  ...opsServerSettings(8083),
  ...fileWatchSettings,
  ...logSettings,
};

export type MergerConfig = InferConfig<typeof mergerSettings>;

/** @throws ColonnadeError `misconfigured`, naming every invalid setting */
export function readMergerConfig(env: Readonly<Record<string, string | undefined>>): MergerConfig {
  const config = readConfig(mergerSettings, withStoreUrl(env));
  // With Sentinels, the default REDIS_URL doesn't refer to a real server.
  const bridgeUrl = config.redisSentinels ? env.REDIS_URL : config.redisUrl;
  const problem =
    findCertificateProblem(config) ?? findSealProblem(config) ?? findSaltBoxProblem(config, bridgeUrl);
  if (problem !== undefined) throw new ColonnadeError('misconfigured', problem);
  return config;
}

/** Describes the parts of `REDIS_URL` that have no effect. */
export function listConfigWarnings({ redisUrl }: MergerConfig): string[] {
  const { pathname, username, password } = new URL(redisUrl);
  return [
    !/^\/?0?$/u.test(pathname) &&
      'REDIS_URL: its database number is ignored, because the bridge always uses database 0; remove it',
    username + password !== '' &&
      'REDIS_URL: its user and password are ignored; set REDIS_USER and REDIS_PASSWORD_FILE instead',
  ].filter((warning) => warning !== false);
}

function findCertificateProblem({ redisUrl, redisCertFile, redisKeyFile }: MergerConfig): string | undefined {
  if (redisCertFile === undefined)
    return redisKeyFile && 'REDIS_CERT_FILE: is missing; REDIS_KEY_FILE requires it';
  if (redisKeyFile === undefined) return 'REDIS_KEY_FILE: is missing; REDIS_CERT_FILE requires it';
  if (new URL(redisUrl).protocol !== 'rediss:')
    return 'REDIS_URL: does not use TLS, but REDIS_CERT_FILE is set; begin the URL with rediss://';
  return undefined;
}

function findSealProblem({
  requireSealed,
  bridgeKeyFiles,
  saltBoxRedisUrl,
}: MergerConfig): string | undefined {
  if (!requireSealed) return undefined;
  if (bridgeKeyFiles === undefined)
    return 'BRIDGE_KEY_FILES: is missing; BRIDGE_REQUIRE_SEALED needs a key. Create one with "colonnade bridge-key FILE"';
  if (saltBoxRedisUrl !== undefined)
    return "BRIDGE_REQUIRE_SEALED: cannot be used with SALT_BOX_REDIS_URL, because Salt.Box's channel cannot be sealed; remove one of them";
  return undefined;
}

function findSaltBoxProblem(config: MergerConfig, bridgeUrl: string | undefined): string | undefined {
  const { saltBoxRedisUrl: url, saltBoxTokensDir, saltBoxRedisCaFile, saltBoxRedisServerName } = config;
  if (url === undefined) return undefined;
  if (saltBoxTokensDir === undefined)
    return "SALT_BOX_TOKENS_DIR: is missing; SALT_BOX_REDIS_URL requires it. Set it to the folder that holds the masters' tokens";
  if (bridgeUrl && normalizeServerAddress(bridgeUrl) === normalizeServerAddress(url))
    return "SALT_BOX_REDIS_URL: is the bridge's Redis, where Salt.Box's user could read every master's token; give the bridge a Redis of its own";
  const { protocol, username, password } = new URL(url);
  if (username !== '' || password !== '')
    return 'SALT_BOX_REDIS_URL: contains a user or password; set SALT_BOX_REDIS_USER and SALT_BOX_REDIS_PASSWORD_FILE instead';
  if (saltBoxRedisCaFile !== undefined && protocol !== 'rediss:')
    return 'SALT_BOX_REDIS_URL: does not use TLS, but SALT_BOX_REDIS_CA_FILE is set; begin the URL with rediss://';
  if (saltBoxRedisServerName === undefined) return undefined;
  if (protocol !== 'rediss:')
    return 'SALT_BOX_REDIS_URL: does not use TLS, but SALT_BOX_REDIS_SERVER_NAME is set; begin the URL with rediss://';
  if (isIP(saltBoxRedisServerName) !== 0)
    return 'SALT_BOX_REDIS_SERVER_NAME: is an IP address; use a host name from the certificate, such as redis-salt';
  return undefined;
}

function normalizeServerAddress(url: string): string {
  const { hostname, port } = new URL(url);
  return `${hostname.toLowerCase().replace(/^(?:localhost|\[::1\])$/u, '127.0.0.1')}:${port || 6379}`;
}
