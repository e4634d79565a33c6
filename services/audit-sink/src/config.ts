import { auditPolicySettings } from '@colonnade/audit';
import { WEBHOOK_FORMATS } from '@colonnade/audit-webhook';
import { ColonnadeError, LIMITS } from '@colonnade/contracts';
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
  optionalSecretSetting,
  optionalSetting,
  plainText,
  portNumber,
  positiveNumber,
  readConfig,
  rehearsalSettings,
  setting,
  trueOrFalse,
  wholeNumber,
} from '@colonnade/service-kit';
import { LOG_FORMATS } from './file/line-format.ts';

/** Mirrors the Kubernetes `--audit-webhook-*` flags and their defaults. */
const webhookSettings = {
  webhookConfigFile: optionalSetting('AUDIT_WEBHOOK_CONFIG_FILE', filePath, {
    help: "Kubeconfig file with the webhook's address and credentials. Unset: no webhook",
  }),
  webhookFormat: setting('AUDIT_WEBHOOK_FORMAT', oneOf(WEBHOOK_FORMATS), {
    help: "`eventlist`: a Kubernetes `EventList`. `ndjson`: one record per line. `splunk`: events for Splunk's HTTP Event Collector",
    default: 'eventlist',
  }),
  webhookPolicyFile: optionalSetting('AUDIT_WEBHOOK_POLICY_FILE', filePath, {
    help: 'Audit policy that applies only to the webhook. Unset: send everything',
  }),
  webhookInitialBackoffMs: setting('AUDIT_WEBHOOK_INITIAL_BACKOFF_MS', milliseconds(), {
    help: 'Delay after the first failure, in milliseconds. Each later delay is 1.5 times as long, up to five minutes',
    default: '10000',
  }),
  webhookBatchMaxSize: setting('AUDIT_WEBHOOK_BATCH_MAX_SIZE', wholeNumber({ min: 1, max: 4096 }), {
    help: 'Maximum number of events per request',
    default: '400',
  }),
  webhookBatchMaxWaitMs: setting('AUDIT_WEBHOOK_BATCH_MAX_WAIT_MS', milliseconds(), {
    help: 'Maximum wait before a partial batch is sent, in milliseconds',
    default: '30000',
  }),
  webhookThrottleQps: setting('AUDIT_WEBHOOK_BATCH_THROTTLE_QPS', positiveNumber, {
    help: 'Maximum number of requests per second',
    default: '10',
  }),
  webhookThrottleBurst: setting('AUDIT_WEBHOOK_BATCH_THROTTLE_BURST', wholeNumber({ min: 1 }), {
    help: 'Maximum burst of requests after an idle period',
    default: '15',
  }),
  webhookTruncate: setting('AUDIT_WEBHOOK_TRUNCATE_ENABLED', trueOrFalse, {
    help: 'Remove the bodies of events that are too large',
    default: 'false',
  }),
  webhookMaxEventBytes: setting('AUDIT_WEBHOOK_TRUNCATE_MAX_EVENT_SIZE', byteCount({ min: 1024 }), {
    help: 'Size in bytes above which an event is truncated',
    default: '102400',
  }),
  webhookMaxBatchBytes: setting(
    'AUDIT_WEBHOOK_TRUNCATE_MAX_BATCH_SIZE',
    byteCount({ max: 16 * LIMITS.natsPayloadBytes }),
    {
      help: 'Maximum size of a request in bytes, even if truncation is off',
      default: '10485760',
    },
  ),
  webhookMaxBacklog: setting('AUDIT_WEBHOOK_MAX_BACKLOG', wholeNumber({ min: 1 }), {
    help: 'Maximum number of events waiting for the webhook. Beyond that, the oldest are skipped and a gap is recorded',
    default: '1000000',
  }),
  webhookMaxStreamPercent: setting('AUDIT_WEBHOOK_MAX_STREAM_PERCENT', wholeNumber({ min: 1, max: 100 }), {
    help: 'Percentage of the stream that may be used for records that only the webhook still needs',
    default: '80',
  }),
};

/** The endpoint for a kube-apiserver's webhook. */
const ingestSettings = {
  ingestPort: optionalSetting('INGEST_PORT', portNumber, {
    help: 'HTTPS port that receives events from a kube-apiserver. 0: any free port. Unset: disabled',
  }),
  ingestHost: setting('INGEST_HOST', plainText, {
    help: 'Address on which `INGEST_PORT` listens',
    default: '127.0.0.1',
  }),
  ingestCertFile: optionalSetting('INGEST_TLS_CERT_FILE', filePath, {
    help: 'Server certificate for `INGEST_PORT`, in PEM format',
  }),
  ingestKeyFile: optionalSetting('INGEST_TLS_KEY_FILE', filePath, {
    help: 'Private key for `INGEST_TLS_CERT_FILE`, in PEM format',
  }),
  ingestClientCaFile: optionalSetting('INGEST_CLIENT_CA_FILE', filePath, {
    help: 'CA that client certificates must be issued by',
  }),
  ingestClientNames: optionalSetting('INGEST_CLIENT_NAMES', commaSeparated(plainText, { min: 1 }), {
    help: 'Accepted common names, separated by commas. Unset: any certificate from that CA',
  }),
  ingestToken: optionalSecretSetting('INGEST_TOKEN', { help: 'Accepted bearer token' }),
  ingestMaxBytes: setting('INGEST_MAX_BYTES', byteCount(), {
    help: 'Maximum size of an EventList in bytes. Request and response objects are removed from larger lists',
    default: '33554432',
  }),
};

export const auditSinkSettings = {
  logPath: setting('AUDIT_LOG_PATH', filePath, {
    help: 'Path of the log file. `-`: standard output, where each record is written at least once',
  }),
  logCopy: setting('AUDIT_LOG_COPY', trueOrFalse, {
    help: 'Write the second log file, using the reader `copy` and storing no anchors. `colonnade deploy` creates that reader',
    default: 'false',
  }),
  logFormat: setting('AUDIT_LOG_FORMAT', oneOf(LOG_FORMATS), {
    help: '`json`: one event per line. `legacy`: the Kubernetes one-line text format',
    default: 'json',
  }),
  logPolicyFile: optionalSetting('AUDIT_LOG_POLICY_FILE', filePath, {
    help: 'Audit policy that applies only to the log file. Unset: write everything',
  }),
  logMaxAgeDays: setting('AUDIT_LOG_MAXAGE', wholeNumber(), {
    help: 'Number of days to keep a rotated file, or the records kept from it. 0: forever',
    default: '366',
  }),
  logMaxBackups: setting('AUDIT_LOG_MAXBACKUP', wholeNumber(), {
    help: 'Number of rotated files to keep. 0: all. If you set this, their changes and reveals are deleted with them, unless you also set `AUDIT_LOG_KEPT_MAXSIZE`',
    default: '100',
  }),
  logMaxSizeMb: setting('AUDIT_LOG_MAXSIZE', wholeNumber({ min: 1, max: 1_000_000 }), {
    help: 'Size in MiB at which the file is rotated',
    default: '100',
  }),
  logKeptMaxSizeMb: setting('AUDIT_LOG_KEPT_MAXSIZE', wholeNumber({ max: 1_000_000 }), {
    help: 'Space in MiB for the changes, reveals and latest lookups that outlive their rotated file. 0: keep none, and delete those already kept',
    default: '2048',
  }),
  logCompress: setting('AUDIT_LOG_COMPRESS', trueOrFalse, {
    help: 'Compress rotated files with gzip',
    default: 'false',
  }),
  logFsync: setting('AUDIT_LOG_FSYNC', oneOf(['always', 'batch', 'never']), {
    help: 'When to sync records to disk. `always`: after each record. `batch`: after each batch. `never`: a power failure may lose the latest records',
    default: 'batch',
  }),
  logAcceptGapTo: setting('AUDIT_LOG_ACCEPT_GAP_TO', wholeNumber(), {
    help: 'Accept that records up to this sequence number are missing, and record the gap',
    default: '0',
  }),
  anchorMs: setting('AUDIT_ANCHOR_MS', milliseconds({ min: 100 }), {
    help: 'How often the head of the hash chain is stored in NATS, in milliseconds',
    default: '10000',
  }),
  ...webhookSettings,
  auditStrictPolicy: auditPolicySettings.auditStrictPolicy,
  ...ingestSettings,
  ...busSettings('audit-sink'),
  ...opsServerSettings(8084),
  ...rehearsalSettings,
  ...fileWatchSettings,
  ...logSettings,
};

type Settings = InferConfig<typeof auditSinkSettings>;

export type AuditSinkConfig = Settings & {
  /** Whether the operator chose the number of rotated files. */
  hasOwnMaxBackups: boolean;
  /** Whether changes, reveals and the latest lookups outlive a file that is removed by count. */
  keepsRecords: boolean;
};

/** @throws ColonnadeError `misconfigured`, listing every problem */
export function readAuditSinkConfig(env: Readonly<Record<string, string | undefined>>): AuditSinkConfig {
  const config = resolveRetention(readConfig(auditSinkSettings, env), env);
  const problems = [...findWebhookProblems(config), ...findIngestProblems(config)];
  if (config.logCopy && config.logPath === '-')
    problems.push('AUDIT_LOG_COPY requires AUDIT_LOG_PATH to be a file');
  if (problems.length === 0) return config;
  throw new ColonnadeError(
    'misconfigured',
    `the configuration has conflicting settings:\n  ${problems.join('\n  ')}`,
  );
}

/** Kept records must not get around a limit that the operator has set, unless the operator asks for them too. */
function resolveRetention(
  settings: Settings,
  env: Readonly<Record<string, string | undefined>>,
): AuditSinkConfig {
  const hasOwnMaxBackups = Boolean(env.AUDIT_LOG_MAXBACKUP);
  const hasOwnKeptSize = Boolean(env.AUDIT_LOG_KEPT_MAXSIZE);
  const keepsRecords =
    settings.logFormat === 'json' && settings.logKeptMaxSizeMb > 0 && (hasOwnKeptSize || !hasOwnMaxBackups);
  return { ...settings, hasOwnMaxBackups, keepsRecords };
}

/** Checks constraints that span several settings. */
function findWebhookProblems(config: AuditSinkConfig): string[] {
  const { webhookMaxEventBytes: event, webhookMaxBatchBytes: batch } = config;
  return batch >= event
    ? []
    : ['AUDIT_WEBHOOK_TRUNCATE_MAX_BATCH_SIZE must be at least AUDIT_WEBHOOK_TRUNCATE_MAX_EVENT_SIZE'];
}

function findIngestProblems(config: AuditSinkConfig): string[] {
  if (config.ingestPort === undefined) return [];
  const problems: string[] = [];
  if (config.ingestCertFile === undefined) problems.push('INGEST_TLS_CERT_FILE is missing');
  if (config.ingestKeyFile === undefined) problems.push('INGEST_TLS_KEY_FILE is missing');
  if (config.ingestClientCaFile === undefined && config.ingestToken === undefined)
    problems.push('one of INGEST_CLIENT_CA_FILE and INGEST_TOKEN is required, or no sender can authenticate');
  return problems;
}
