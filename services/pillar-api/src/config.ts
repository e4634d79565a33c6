import { auditSettings } from '@colonnade/audit';
import { isBridgeKey, LIMITS } from '@colonnade/contracts';
import { storeSettings, withStoreUrl } from '@colonnade/estate-store/settings';
import { OIDC_ALGORITHMS } from '@colonnade/identity';
import {
  busSettings,
  commaSeparated,
  filePath,
  fileWatchSettings,
  type InferConfig,
  logSettings,
  milliseconds,
  networkAddress,
  oneOf,
  optionalSetting,
  plainText,
  portNumber,
  readConfig,
  rehearsalSettings,
  type SettingParser,
  seconds,
  setting,
  trueOrFalse,
  urlWithProtocol,
  wholeNumber,
  withValidation,
} from '@colonnade/service-kit';
import { DELETION_HOOK_MODES } from './minions/lifecycle.ts';
import { exchangeSettings } from './subscriptions/settings.ts';

/** @returns the comma-separated list that Fastify expects */
const proxyList: SettingParser<string> = (text) => commaSeparated(networkAddress, { min: 1 })(text).join(',');

/** The settings of pillar-api, from which docs/reference/settings.md is generated. */
export const settings = {
  httpHost: setting('HTTP_HOST', plainText, {
    default: '127.0.0.1',
    help: 'Address that the API listens on',
  }),
  httpPort: setting('HTTP_PORT', portNumber, {
    default: '8080',
    help: 'Port that the API listens on. 0 picks a free port',
  }),
  apiRole: setting('API_ROLE', oneOf(['all', 'api', 'events']), {
    default: 'all',
    help: '`events` only accepts and delivers events. `api` leaves delivery and publishes over NATS to other processes',
  }),
  ...storeSettings,
  storeRestored: setting('STORE_RESTORED', trueOrFalse, {
    default: 'false',
    help: 'Set this for one start after restoring an older store, so that all cached data is discarded',
  }),
  startOver: optionalSetting('START_OVER', plainText, {
    help: 'The code that `colonnade health` shows when data is lost. It makes Colonnade carry on with the store, keyring and streams that it has now',
  }),
  mongodbImportMaxMib: setting('MONGODB_IMPORT_MAX_MIB', wholeNumber({ min: 1 }), {
    default: '256',
    help: "Maximum size in MiB of the changes in one import on MongoDB. Set it to 1/32 of MongoDB's cache",
  }),
  ...busSettings('pillar-api'),
  bootstrapTokenFile: optionalSetting('BOOTSTRAP_TOKEN_FILE', filePath, {
    help: 'File (0600) with the first admin token. To replace that token, put a new token in this file and in the one that crypto-kms reads',
  }),
  healthTokenFile: optionalSetting('HEALTH_TOKEN_FILE', filePath, {
    help: 'For Prometheus and `notify`: file (0600) with a random token that can read only `GET /metrics` and `GET /health`',
  }),
  natsRestartsFile: optionalSetting('NATS_RESTARTS_FILE', filePath, {
    help: 'For `deploy` and `colonnade start`: the file in which they record their restarts of NATS, for `health`',
  }),
  consoleCodeFile: optionalSetting('CONSOLE_CODE_FILE', filePath, {
    help: 'For `colonnade start`: file (0600) with a one-time code that signs the first admin in to the console from this host',
  }),
  redisUsersDir: optionalSetting('REDIS_USERS_DIR', filePath, {
    help: 'For `colonnade start`: folder where the Redis user of each new master is written, as a line for users.acl',
  }),
  bridgePublicKey: optionalSetting(
    'BRIDGE_PUBLIC_KEY',
    withValidation(
      plainText,
      isBridgeKey,
      'is not a public key; use the value that "colonnade bridge-key FILE" prints',
    ),
    { help: "The mergers' public key, which new masters receive as their `bridge_key`" },
  ),
  metricsAnonymous: setting('METRICS_ANONYMOUS', trueOrFalse, {
    default: 'false',
    help: 'Serve /metrics without requiring a token',
  }),
  signInFile: optionalSetting('SIGN_IN_FILE', filePath, {
    help: 'JSON file that defines who may sign in and how long API tokens are valid. Give crypto-kms the same file',
  }),
  oidcClientSecretFile: optionalSetting('OIDC_CLIENT_SECRET_FILE', filePath, {
    help: 'File (0600) with the secret for `client_id` in `SIGN_IN_FILE`. Leave it unset for a public client',
  }),
  oidcIssuer: optionalSetting('OIDC_ISSUER', urlWithProtocol('https:', 'http:'), {
    help: 'OpenID Connect issuer whose tokens are accepted, exactly as it appears in `iss`',
  }),
  oidcAudience: optionalSetting('OIDC_AUDIENCE', plainText, {
    help: 'Audience (`aud`) that OpenID Connect tokens must have',
  }),
  oidcAlgorithms: setting('OIDC_ALGORITHMS', commaSeparated(oneOf(OIDC_ALGORITHMS), { min: 1 }), {
    default: 'RS256,PS256,ES256,EdDSA',
    help: 'Accepted signature algorithms, separated by commas',
  }),
  oidcSubClaim: setting('OIDC_SUB_CLAIM', plainText, {
    default: 'sub',
    help: 'Claim that identifies the user. Users must not be able to choose its value',
  }),
  oidcGroupsClaim: setting('OIDC_GROUPS_CLAIM', plainText, {
    default: 'groups',
    help: "Claim that lists the user's groups. If no claim has this exact name, it is read as a dotted path",
  }),
  oidcRolesFile: optionalSetting('OIDC_ROLES_FILE', filePath, {
    help: 'JSON file that maps groups to roles',
  }),
  oidcMaxTokenAgeS: setting('OIDC_MAX_TOKEN_AGE_S', seconds({ min: 60 }), {
    default: '5700',
    help: 'Maximum age in seconds of an OpenID Connect token, regardless of its `exp`',
  }),
  requestsPerMinute: setting('REQUESTS_PER_MINUTE', wholeNumber({ min: 1 }), {
    default: '30000',
    help: 'Requests allowed per minute for each token or user. Further requests get 429',
  }),
  requestsBurst: setting('REQUESTS_BURST', wholeNumber({ min: 1 }), {
    default: '5000',
    help: 'Requests that a token or user can send in one burst after being idle',
  }),
  eventsPerMinute: setting('EVENTS_PER_MINUTE', wholeNumber({ min: 1 }), {
    default: '12000',
    help: 'Events that a service may publish per minute through each process. Further events get 429',
  }),
  ...exchangeSettings,
  denialsPerMinute: setting('DENIALS_PER_MINUTE', wholeNumber(), {
    default: '60',
    help: 'Denied requests recorded per minute for each address or user. Further denials get 429',
  }),
  requestBudgetMs: setting('REQUEST_BUDGET_MS', milliseconds({ min: 100 }), {
    default: '5000',
    help: 'Milliseconds that a request may spend waiting for other services',
  }),
  changesPollMs: setting('CHANGES_POLL_MS', milliseconds({ min: 10 }), {
    default: '500',
    help: 'Milliseconds between checks for writes by other processes, for clients of /changes and for services that wait for their pillars',
  }),
  deletionHooks: setting('DELETION_HOOKS', oneOf(DELETION_HOOK_MODES), {
    default: 'required',
    help: '`required` consults hook-runner before deleting a minion. Use `off` if there is no hook-runner',
  }),
  relayPollMs: setting('RELAY_POLL_MS', milliseconds({ min: 10 }), {
    default: '250',
    help: 'Milliseconds between checks of the outbox for events from other processes',
  }),
  relayLeaseMs: setting('RELAY_LEASE_MS', milliseconds({ min: 1000 }), {
    default: '10000',
    help: 'Milliseconds until another process takes over publishing events when the current one dies',
  }),
  outboxMaxAgeMs: setting('OUTBOX_MAX_AGE_MS', milliseconds(), {
    default: '60000',
    help: '`health` reports a problem while an event has waited for NATS longer than this many milliseconds',
  }),
  masterSilenceS: setting('MASTER_SILENCE_S', seconds(), {
    default: '86400',
    help: '`health` reports a master that has minions but has received no pillar for this many seconds. 0 turns the check off',
  }),
  historyKeepVersions: optionalSetting('HISTORY_KEEP_VERSIONS', wholeNumber({ min: 1 }), {
    help: 'Versions to keep for each pillar, including the current one. Leave it unset to keep all',
  }),
  historyKeepDays: optionalSetting('HISTORY_KEEP_DAYS', wholeNumber({ min: 1 }), {
    help: 'Days to keep replaced versions, deleted pillars, former memberships and ended proposals. Leave it unset to keep them forever',
  }),
  historyRunMs: setting('HISTORY_RUN_MS', milliseconds(), {
    default: '3600000',
    help: 'Milliseconds between runs that remove old versions. With 0, they run only on request',
  }),
  tasksKeepDays: optionalSetting('TASKS_KEEP_DAYS', wholeNumber({ min: 1 }), {
    help: 'Days to keep a task and its pillars after it ends or expires. Unset: forever',
  }),
  tokensKeepDays: optionalSetting('TOKENS_KEEP_DAYS', wholeNumber({ min: 1 }), {
    help: 'Days to keep an expired API token. Set it for crypto-kms too. Unset: forever',
  }),
  pendingMinionsKeepDays: optionalSetting('PENDING_MINIONS_KEEP_DAYS', wholeNumber({ min: 1 }), {
    help: 'Days to keep a pending minion after its last inventory. Unset: forever',
  }),
  rewrapPerSecond: setting('REWRAP_PER_SECOND', wholeNumber({ min: 1 }), {
    default: '1000',
    help: 'Maximum number of secrets that a rewrap re-encrypts per second',
  }),
  rewrapRunMs: setting('REWRAP_RUN_MS', milliseconds(), {
    default: '60000',
    help: 'Milliseconds between searches for secrets encrypted with older keys. With 0, they run only on request',
  }),
  minionsPerMaster: setting('MINIONS_PER_MASTER', wholeNumber(), {
    default: String(LIMITS.minionsPerMaster),
    help: 'Number of minions at which a master stops registering new ones automatically',
  }),
  minionsPerMinute: setting('MINIONS_PER_MINUTE', wholeNumber({ min: 1 }), {
    default: String(LIMITS.minionsPerMinute),
    help: 'New minions registered per minute for each master, per process. The rest wait until their next request. Unless you set this, a master can register up to `MINIONS_PER_MASTER` in a burst',
  }),
  ...auditSettings,
  trustedProxies: optionalSetting('TRUSTED_PROXIES', proxyList, {
    help: 'Addresses and networks of proxies whose `X-Forwarded-For` is trusted, separated by commas',
  }),
  ...rehearsalSettings,
  ...fileWatchSettings,
  ...logSettings,
};

export type PillarApiConfig = InferConfig<typeof settings> & {
  /** How many minions a master may register before `minionsPerMinute` slows it down. */
  minionsAtOnce: number;
};

/** @throws ColonnadeError `misconfigured`, listing every problem */
export function readPillarApiConfig(env: Readonly<Record<string, string | undefined>>): PillarApiConfig {
  const config = readConfig(settings, withStoreUrl(env));
  // A master that is already in use brings its whole fleet, but a rate that the operator chose applies from the start.
  const fleetSize = env.MINIONS_PER_MINUTE ? 0 : config.minionsPerMaster;
  return { ...config, minionsAtOnce: Math.max(config.minionsPerMinute, fleetSize) };
}
