import { auditSettings } from '@colonnade/audit';
import { isBridgeKey, LIMITS } from '@colonnade/contracts';
import { storeSettings, withStoreUrl } from '@colonnade/estate-store/settings';
import { OIDC_ALGORITHMS } from '@colonnade/identity';
import {
  busSettings,
  type ConfigOf,
  filePath,
  listOf,
  logSettings,
  milliseconds,
  networkAddress,
  oneOf,
  optionalSetting,
  type Parse,
  plainText,
  portNumber,
  readConfig,
  seconds,
  setting,
  trueOrFalse,
  urlOf,
  wholeNumber,
  withRule,
} from '@colonnade/service-kit';
import { DELETION_HOOKS } from './minions/lifecycle.ts';
import { exchangeSettings } from './subscriptions/settings.ts';

/** @returns the text as Fastify takes it */
const proxies: Parse<string> = (text) => listOf(networkAddress, { min: 1 })(text).join(',');

/** Every setting of pillar-api; docs/reference/settings.md shows them. */
export const settings = {
  httpHost: setting('HTTP_HOST', plainText, { default: '127.0.0.1', help: 'Address of the API' }),
  httpPort: setting('HTTP_PORT', portNumber, { default: '8080', help: 'Port of the API. 0: any free port' }),
  ...storeSettings,
  storeRestored: setting('STORE_RESTORED', trueOrFalse, {
    default: 'false',
    help: 'Set it for one start after you restored an older store, so that nothing uses cached data',
  }),
  mongodbImportMaxMib: setting('MONGODB_IMPORT_MAX_MIB', wholeNumber({ min: 1 }), {
    default: '256',
    help: "Size of the changes of one import on MongoDB, MiB. Set it to 1/32 of MongoDB's cache",
  }),
  ...busSettings('pillar-api'),
  bootstrapTokenFile: optionalSetting('BOOTSTRAP_TOKEN_FILE', filePath, {
    help: 'File (0600) with the first admin token. A new token in this file and in that of crypto-kms becomes one more admin',
  }),
  consoleCodeFile: optionalSetting('CONSOLE_CODE_FILE', filePath, {
    help: 'For `colonnade start`: file (0600) with a code that signs in to the console once, from this host, as the first admin',
  }),
  redisUsersDir: optionalSetting('REDIS_USERS_DIR', filePath, {
    help: 'For `colonnade start`: folder that gets the Redis user of each new master, as a line of users.acl',
  }),
  bridgePublicKey: optionalSetting(
    'BRIDGE_PUBLIC_KEY',
    withRule(plainText, isBridgeKey, 'is no public key; set what "colonnade bridge-key FILE" prints'),
    { help: "The mergers' public key, which a new master is told as its `bridge_key`" },
  ),
  metricsAnonymous: setting('METRICS_ANONYMOUS', trueOrFalse, {
    default: 'false',
    help: 'Show /metrics without a token',
  }),
  signInFile: optionalSetting('SIGN_IN_FILE', filePath, {
    help: 'JSON file that says who may sign in, and how long API tokens live. Give crypto-kms the same file',
  }),
  oidcClientSecretFile: optionalSetting('OIDC_CLIENT_SECRET_FILE', filePath, {
    help: 'File (0600) with the secret of `client_id` in `SIGN_IN_FILE`. Unset: the client is public',
  }),
  oidcIssuer: optionalSetting('OIDC_ISSUER', urlOf('https:', 'http:'), {
    help: 'OpenID Connect issuer whose tokens are accepted, as in `iss`',
  }),
  oidcAudience: optionalSetting('OIDC_AUDIENCE', plainText, {
    help: '`aud` that OpenID Connect tokens must have',
  }),
  oidcAlgorithms: setting('OIDC_ALGORITHMS', listOf(oneOf(OIDC_ALGORITHMS), { min: 1 }), {
    default: 'RS256,PS256,ES256,EdDSA',
    help: 'Accepted signatures, separated by commas',
  }),
  oidcSubClaim: setting('OIDC_SUB_CLAIM', plainText, {
    default: 'sub',
    help: 'Claim with the user. Users must not be able to choose it',
  }),
  oidcGroupsClaim: setting('OIDC_GROUPS_CLAIM', plainText, {
    default: 'groups',
    help: 'Claim with the list of groups. Without a claim of this whole name, dots separate a path',
  }),
  oidcRolesFile: optionalSetting('OIDC_ROLES_FILE', filePath, {
    help: 'JSON file that says what each group may do',
  }),
  oidcMaxTokenAgeS: setting('OIDC_MAX_TOKEN_AGE_S', seconds({ min: 60 }), {
    default: '5700',
    help: 'Maximum age of an OpenID Connect token, whatever its `exp` says, seconds',
  }),
  requestsPerMinute: setting('REQUESTS_PER_MINUTE', wholeNumber({ min: 1 }), {
    default: '30000',
    help: 'Requests of one token or user in a minute. More get 429',
  }),
  requestsBurst: setting('REQUESTS_BURST', wholeNumber({ min: 1 }), {
    default: '5000',
    help: 'Requests of one token or user at once, after a pause',
  }),
  eventsPerMinute: setting('EVENTS_PER_MINUTE', wholeNumber({ min: 1 }), {
    default: '600',
    help: 'Events that one service may publish in a minute, for each process. More get 429',
  }),
  ...exchangeSettings,
  denialsPerMinute: setting('DENIALS_PER_MINUTE', wholeNumber(), {
    default: '60',
    help: 'Denied requests of one address or user that are recorded in a minute. More get 429',
  }),
  requestBudgetMs: setting('REQUEST_BUDGET_MS', milliseconds({ min: 100 }), {
    default: '5000',
    help: 'Time that a request may wait for other services, milliseconds',
  }),
  changesPollMs: setting('CHANGES_POLL_MS', milliseconds({ min: 10 }), {
    default: '500',
    help: 'How often readers of /changes see what other processes wrote, milliseconds',
  }),
  deletionHooks: setting('DELETION_HOOKS', oneOf(DELETION_HOOKS), {
    default: 'required',
    help: '`required`: ask hook-runner before a minion is deleted. `off`: ask nobody, if there is no hook-runner',
  }),
  relayPollMs: setting('RELAY_POLL_MS', milliseconds({ min: 10 }), {
    default: '250',
    help: 'How often the outbox is read for events of other processes, milliseconds',
  }),
  relayLeaseMs: setting('RELAY_LEASE_MS', milliseconds({ min: 1000 }), {
    default: '10000',
    help: 'Time until another process publishes events after the first one has died, milliseconds',
  }),
  outboxMaxAgeMs: setting('OUTBOX_MAX_AGE_MS', milliseconds(), {
    default: '60000',
    help: 'The service is not ready while an event waits longer for NATS, milliseconds',
  }),
  masterSilenceS: setting('MASTER_SILENCE_S', seconds(), {
    default: '86400',
    help: '`health` names a master with minions that gets no pillar for so long, seconds. 0: never',
  }),
  historyKeepVersions: optionalSetting('HISTORY_KEEP_VERSIONS', wholeNumber({ min: 1 }), {
    help: 'Versions kept for each pillar, with the present one. Unset: all',
  }),
  historyKeepDays: optionalSetting('HISTORY_KEEP_DAYS', wholeNumber({ min: 1 }), {
    help: 'Days for which a replaced version, a deleted pillar or a former membership is kept. Unset: for ever',
  }),
  historyRunMs: setting('HISTORY_RUN_MS', milliseconds(), {
    default: '3600000',
    help: 'How often old versions are removed, milliseconds. 0: only on request',
  }),
  rewrapPerSecond: setting('REWRAP_PER_SECOND', wholeNumber({ min: 1 }), {
    default: '1000',
    help: 'Secrets that a rewrap encrypts again in a second, at most',
  }),
  rewrapRunMs: setting('REWRAP_RUN_MS', milliseconds(), {
    default: '60000',
    help: 'How often secrets under older keys are looked for, milliseconds. 0: only on request',
  }),
  minionsPerMaster: setting('MINIONS_PER_MASTER', wholeNumber(), {
    default: String(LIMITS.minionsPerMaster),
    help: 'Number of minions at which a master stops registering new ones automatically',
  }),
  minionsPerMinute: setting('MINIONS_PER_MINUTE', wholeNumber({ min: 1 }), {
    default: String(LIMITS.minionsPerMinute),
    help: 'New minions of one master in a minute, for each process. More wait for their next request',
  }),
  ...auditSettings,
  trustedProxies: optionalSetting('TRUSTED_PROXIES', proxies, {
    help: 'Addresses and networks of proxies whose `X-Forwarded-For` counts, separated by commas',
  }),
  ...logSettings,
};

export type PillarApiConfig = ConfigOf<typeof settings>;

/** @throws ColonnadeError `misconfigured` naming every fault */
export function readPillarApiConfig(env: Readonly<Record<string, string | undefined>>): PillarApiConfig {
  return readConfig(settings, withStoreUrl(env));
}
