import { auditPolicySettings } from '@colonnade/audit';
import { ColonnadeError } from '@colonnade/contracts';
import {
  busSettings,
  byteCount,
  commaSeparated,
  filePath,
  fileWatchSettings,
  type InferConfig,
  logSettings,
  milliseconds,
  oneOf,
  opsServerSettings,
  optionalSetting,
  plainText,
  readConfig,
  rehearsalSettings,
  setting,
  trueOrFalse,
  wholeNumber,
  withValidation,
} from '@colonnade/service-kit';
import { isVariableName } from './run/environment.ts';
import { DEFAULT_IGNORED_SUFFIXES } from './run/list-hooks.ts';

/** The EVENTS stream can redeliver any event that it still holds, so runs must be remembered for at least this long. */
const EVENTS_KEEP_DAYS = 7;

const variableName = withValidation(
  plainText,
  isVariableName,
  'has an entry that is not a variable name; list names only, without values',
);

export const hookRunnerSettings = {
  hooksDir: setting('HOOKS_DIR', filePath, {
    help: 'Folder that holds one folder of hooks per event. Missing folders are created, with an example',
  }),
  stateDir: setting('HOOKS_STATE_DIR', filePath, {
    help: "Folder for the history and the minions' policies. Must be on a local disk",
  }),
  ignoredSuffixes: setting('HOOKS_IGNORE_SUFFIXES', commaSeparated(plainText), {
    help: 'Comma-separated suffixes of files that are not hooks (case-insensitive)',
    default: DEFAULT_IGNORED_SUFFIXES.join(','),
  }),
  allowedEnv: setting('HOOKS_ENV', commaSeparated(variableName), {
    help: 'Comma-separated environment variables that the service passes on to hooks',
    default: 'TZ',
  }),
  graceMs: setting('HOOKS_GRACE_MS', milliseconds(), {
    help: 'Milliseconds between TERM and KILL for a hook that times out',
    default: '5000',
  }),
  outputBytes: setting('HOOKS_OUTPUT_BYTES', byteCount({ max: 1024 * 1024 }), {
    help: "Maximum bytes of a hook's output to log per stream. If the output is longer, only its start (a quarter of the limit) and its end are logged",
    default: '65536',
  }),
  concurrency: setting('HOOKS_CONCURRENCY', wholeNumber({ min: 1, max: 64 }), {
    help: 'How many events, and how many minions in a generation, can run their hooks at once',
    default: '4',
  }),
  generationDebounceMs: setting('GENERATION_DEBOUNCE_MS', milliseconds(), {
    help: 'Milliseconds that a generation waits for more changes before it starts',
    default: '1000',
  }),
  generationHooksMs: setting('GENERATION_HOOKS_MS', milliseconds(), {
    help: 'Total milliseconds allowed for all `policy-generation-node-ready` hooks in one generation',
    default: '600000',
  }),
  refreshKeepMs: setting('REFRESH_KEEP_MS', milliseconds(), {
    help: 'Milliseconds before an undeliverable refresh is dropped',
    default: '3600000',
  }),
  retryMs: setting('HOOKS_RETRY_MS', milliseconds(), {
    help: "Milliseconds to keep retrying a service's event while its hooks fail. After that, it becomes a dead letter",
    default: '86400000',
  }),
  historyDays: setting('HOOKS_HISTORY_DAYS', wholeNumber({ min: EVENTS_KEEP_DAYS + 1, max: 3660 }), {
    help: 'How many days of history to keep',
    default: '30',
  }),
  historyCopy: setting('HOOKS_HISTORY_COPY', trueOrFalse, {
    help: 'Copy the history to the stream `HOOK_HISTORY`, and fill a new state folder from it. `colonnade deploy` creates that stream',
    default: 'false',
  }),
  failover: optionalSetting('HOOKS_FAILOVER', oneOf(['first', 'standby']), {
    help: 'For runners on several hosts: `first` on one, `standby` on the others. Needs `HOOKS_HISTORY_COPY`. `colonnade deploy` sets it',
  }),
  isFailoverOptional: setting('HOOKS_FAILOVER_OPTIONAL', trueOrFalse, {
    help: 'When `HOOK_HISTORY` is full, give up failover instead of failing generations or removing history. `colonnade deploy` sets it for a single runner in Kubernetes',
    default: 'false',
  }),
  onStandbys: setting('HOOKS_ON_STANDBYS', trueOrFalse, {
    help: 'Run `external-event` hooks on standbys too. Set it on every runner. Needs `HOOKS_HISTORY_COPY`',
    default: 'false',
  }),
  ...auditPolicySettings,
  ...busSettings('hook-runner'),
  ...opsServerSettings(8086),
  ...rehearsalSettings,
  ...fileWatchSettings,
  ...logSettings,
  generationLogLevel: optionalSetting('GENERATION_LOG_LEVEL', logSettings.logLevel.parse, {
    help: 'Log level for generations. Defaults to `LOG_LEVEL`',
  }),
};

export type HookRunnerConfig = InferConfig<typeof hookRunnerSettings>;

/** @throws ColonnadeError `misconfigured`, listing every problem */
export function readHookRunnerConfig(env: Readonly<Record<string, string | undefined>>): HookRunnerConfig {
  const config = readConfig(hookRunnerSettings, env);
  if (config.onStandbys && !config.historyCopy)
    throw new ColonnadeError(
      'misconfigured',
      'HOOKS_ON_STANDBYS needs HOOKS_HISTORY_COPY=true, because standbys find the leader in that copy',
    );
  if (config.failover === undefined || config.historyCopy) return config;
  throw new ColonnadeError(
    'misconfigured',
    'HOOKS_FAILOVER needs HOOKS_HISTORY_COPY=true, because a standby takes over from that copy',
  );
}
