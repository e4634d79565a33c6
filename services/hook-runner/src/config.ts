import { auditPolicySettings } from '@colonnade/audit';
import { ColonnadeError } from '@colonnade/contracts';
import {
  busSettings,
  byteCount,
  type ConfigOf,
  filePath,
  listOf,
  logSettings,
  milliseconds,
  oneOf,
  opsSettings,
  optionalSetting,
  plainText,
  readConfig,
  setting,
  trueOrFalse,
  wholeNumber,
  withRule,
} from '@colonnade/service-kit';
import { isVariableName } from './run/environment.ts';
import { DEFAULT_IGNORED_SUFFIXES } from './run/list-hooks.ts';

/** EVENTS may deliver an event again for as long as it keeps it, so runs must be remembered that long. */
const EVENTS_KEEP_DAYS = 7;

const variableName = withRule(
  plainText,
  isVariableName,
  'has an entry that is not the name of a variable; set names only',
);

export const hookRunnerSettings = {
  hooksDir: setting('HOOKS_DIR', filePath, {
    help: 'Folder with a folder of hooks for each event. Missing ones are created, with an example',
  }),
  stateDir: setting('HOOKS_STATE_DIR', filePath, {
    help: 'Folder for the history, and for the policies of minions. Must be on a local disk',
  }),
  ignoredSuffixes: setting('HOOKS_IGNORE_SUFFIXES', listOf(plainText), {
    help: 'Files with these endings are not hooks, in upper or lower case, separated by commas',
    default: DEFAULT_IGNORED_SUFFIXES.join(','),
  }),
  allowedEnv: setting('HOOKS_ENV', listOf(variableName), {
    help: 'Variables of the service that hooks get too, separated by commas',
    default: 'TZ',
  }),
  graceMs: setting('HOOKS_GRACE_MS', milliseconds(), {
    help: 'Time between TERM and KILL for a hook that takes too long, milliseconds',
    default: '5000',
  }),
  outputBytes: setting('HOOKS_OUTPUT_BYTES', byteCount({ max: 1024 * 1024 }), {
    help: 'Output of a hook that is logged, for each stream, bytes. A longer output keeps its beginning (a quarter) and its end',
    default: '65536',
  }),
  concurrency: setting('HOOKS_CONCURRENCY', wholeNumber({ min: 1, max: 64 }), {
    help: 'Events, and minions of a generation, whose hooks run at once',
    default: '4',
  }),
  generationDebounceMs: setting('GENERATION_DEBOUNCE_MS', milliseconds(), {
    help: 'Time for which a generation waits for further changes, milliseconds',
    default: '1000',
  }),
  generationHooksMs: setting('GENERATION_HOOKS_MS', milliseconds(), {
    help: 'Time for all `policy-generation-node-ready` hooks of one generation, milliseconds',
    default: '600000',
  }),
  refreshKeepMs: setting('REFRESH_KEEP_MS', milliseconds(), {
    help: 'Time until a refresh is dropped that cannot be delivered, milliseconds',
    default: '3600000',
  }),
  retryMs: setting('HOOKS_RETRY_MS', milliseconds(), {
    help: 'Time for which an event of a service is retried while its hooks fail, milliseconds. Then it is a dead letter',
    default: '86400000',
  }),
  historyDays: setting('HOOKS_HISTORY_DAYS', wholeNumber({ min: EVENTS_KEEP_DAYS + 1, max: 3660 }), {
    help: 'Days for which the history is kept',
    default: '30',
  }),
  historyCopy: setting('HOOKS_HISTORY_COPY', trueOrFalse, {
    help: 'Copy the history to the stream `HOOK_HISTORY`, and fill a new state folder from it. `colonnade deploy` creates that stream',
    default: 'false',
  }),
  failover: optionalSetting('HOOKS_FAILOVER', oneOf(['first', 'standby']), {
    help: 'For runners on several hosts: `first` on one, `standby` on the others. Needs `HOOKS_HISTORY_COPY`. `colonnade deploy` sets it',
  }),
  ...auditPolicySettings,
  ...busSettings('hook-runner'),
  ...opsSettings(8086),
  ...logSettings,
  generationLogLevel: optionalSetting('GENERATION_LOG_LEVEL', logSettings.logLevel.parse, {
    help: 'How much is logged about generations. Unset: as `LOG_LEVEL`',
  }),
};

export type HookRunnerConfig = ConfigOf<typeof hookRunnerSettings>;

/** @throws ColonnadeError `misconfigured` naming every fault */
export function readHookRunnerConfig(env: Readonly<Record<string, string | undefined>>): HookRunnerConfig {
  const config = readConfig(hookRunnerSettings, env);
  if (config.failover === undefined || config.historyCopy) return config;
  throw new ColonnadeError(
    'misconfigured',
    'HOOKS_FAILOVER needs HOOKS_HISTORY_COPY=true, because a standby takes over from that copy',
  );
}
