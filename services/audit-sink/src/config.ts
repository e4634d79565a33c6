import { auditPolicySettings } from '@colonnade/audit';
import { ColonnadeError, LIMITS } from '@colonnade/contracts';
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
  optionalSecretSetting,
  optionalSetting,
  plainText,
  portNumber,
  positiveNumber,
  readConfig,
  setting,
  trueOrFalse,
  wholeNumber,
} from '@colonnade/service-kit';
import { LOG_FORMATS } from './file/line-format.ts';

/** Kubernetes' `--audit-webhook-*`, with its defaults. */
const webhookSettings = {
  webhookConfigFile: optionalSetting('AUDIT_WEBHOOK_CONFIG_FILE', filePath, {
    help: 'Kubeconfig file with address and credentials of the webhook. Unset: no webhook',
  }),
  webhookPolicyFile: optionalSetting('AUDIT_WEBHOOK_POLICY_FILE', filePath, {
    help: 'Audit policy for the webhook alone. Unset: everything',
  }),
  webhookInitialBackoffMs: setting('AUDIT_WEBHOOK_INITIAL_BACKOFF_MS', milliseconds(), {
    help: 'Pause after the first failure, milliseconds. Each further pause is 1.5 times as long, up to five minutes',
    default: '10000',
  }),
  webhookBatchMaxSize: setting('AUDIT_WEBHOOK_BATCH_MAX_SIZE', wholeNumber({ min: 1, max: 4096 }), {
    help: 'Events in one request',
    default: '400',
  }),
  webhookBatchMaxWaitMs: setting('AUDIT_WEBHOOK_BATCH_MAX_WAIT_MS', milliseconds(), {
    help: 'Longest wait before an incomplete batch is sent, milliseconds',
    default: '30000',
  }),
  webhookThrottleQps: setting('AUDIT_WEBHOOK_BATCH_THROTTLE_QPS', positiveNumber, {
    help: 'Requests in a second',
    default: '10',
  }),
  webhookThrottleBurst: setting('AUDIT_WEBHOOK_BATCH_THROTTLE_BURST', wholeNumber({ min: 1 }), {
    help: 'Requests at once, after a pause',
    default: '15',
  }),
  webhookTruncate: setting('AUDIT_WEBHOOK_TRUNCATE_ENABLED', trueOrFalse, {
    help: 'Remove the bodies of events that are too large',
    default: 'false',
  }),
  webhookMaxEventBytes: setting('AUDIT_WEBHOOK_TRUNCATE_MAX_EVENT_SIZE', byteCount({ min: 1024 }), {
    help: 'Size above which an event is truncated, bytes',
    default: '102400',
  }),
  webhookMaxBatchBytes: setting(
    'AUDIT_WEBHOOK_TRUNCATE_MAX_BATCH_SIZE',
    byteCount({ max: 16 * LIMITS.natsPayloadBytes }),
    {
      help: 'Size of one request, bytes, also without truncating',
      default: '10485760',
    },
  ),
  webhookMaxBacklog: setting('AUDIT_WEBHOOK_MAX_BACKLOG', wholeNumber({ min: 1 }), {
    help: 'Events that may wait for the webhook. Beyond that, some are skipped and a gap is recorded',
    default: '1000000',
  }),
  webhookMaxStreamPercent: setting('AUDIT_WEBHOOK_MAX_STREAM_PERCENT', wholeNumber({ min: 1, max: 100 }), {
    help: 'Percent of the stream that may be kept for the webhook alone',
    default: '80',
  }),
};

/** The endpoint for a kube-apiserver's webhook. */
const ingestSettings = {
  ingestPort: optionalSetting('INGEST_PORT', portNumber, {
    help: 'HTTPS port for events of a kube-apiserver. 0: any free port. Unset: none',
  }),
  ingestHost: setting('INGEST_HOST', plainText, {
    help: 'Address on which `INGEST_PORT` listens',
    default: '127.0.0.1',
  }),
  ingestCertFile: optionalSetting('INGEST_TLS_CERT_FILE', filePath, {
    help: 'Server certificate for `INGEST_PORT`, PEM',
  }),
  ingestKeyFile: optionalSetting('INGEST_TLS_KEY_FILE', filePath, {
    help: 'Key of `INGEST_TLS_CERT_FILE`, PEM',
  }),
  ingestClientCaFile: optionalSetting('INGEST_CLIENT_CA_FILE', filePath, {
    help: 'CA of accepted client certificates',
  }),
  ingestClientNames: optionalSetting('INGEST_CLIENT_NAMES', listOf(plainText, { min: 1 }), {
    help: 'Accepted common names, separated by commas. Unset: all of that CA',
  }),
  ingestToken: optionalSecretSetting('INGEST_TOKEN', { help: 'Accepted bearer token' }),
  ingestMaxBytes: setting('INGEST_MAX_BYTES', byteCount(), {
    help: 'Largest EventList, bytes. A larger one loses request and response objects',
    default: '33554432',
  }),
};

export const auditSinkSettings = {
  logPath: setting('AUDIT_LOG_PATH', filePath, {
    help: 'The log file. `-`: standard output, with each record at least once',
  }),
  logCopy: setting('AUDIT_LOG_COPY', trueOrFalse, {
    help: 'Write a second log file, from the reader `copy` and without anchors. `colonnade deploy` creates that reader',
    default: 'false',
  }),
  logFormat: setting('AUDIT_LOG_FORMAT', oneOf(LOG_FORMATS), {
    help: '`json`: one event a line. `legacy`: the one-line text of Kubernetes',
    default: 'json',
  }),
  logPolicyFile: optionalSetting('AUDIT_LOG_POLICY_FILE', filePath, {
    help: 'Audit policy for the log file alone. Unset: everything',
  }),
  logMaxAgeDays: setting('AUDIT_LOG_MAXAGE', wholeNumber(), {
    help: 'Days for which a rotated file is kept. 0: for ever',
    default: '366',
  }),
  logMaxBackups: setting('AUDIT_LOG_MAXBACKUP', wholeNumber(), {
    help: 'Rotated files that are kept. 0: all',
    default: '100',
  }),
  logMaxSizeMb: setting('AUDIT_LOG_MAXSIZE', wholeNumber({ min: 1, max: 1_000_000 }), {
    help: 'Size at which the file is rotated, MiB',
    default: '100',
  }),
  logCompress: setting('AUDIT_LOG_COMPRESS', trueOrFalse, {
    help: 'Compress rotated files with gzip',
    default: 'false',
  }),
  logFsync: setting('AUDIT_LOG_FSYNC', oneOf(['always', 'batch', 'never']), {
    help: 'When records are synced to the disk. `always`: each one. `batch`: those that came together. `never`: a power failure may lose the end',
    default: 'batch',
  }),
  logAcceptGapTo: setting('AUDIT_LOG_ACCEPT_GAP_TO', wholeNumber(), {
    help: 'Accept that records up to this sequence are missing, and record the gap',
    default: '0',
  }),
  anchorMs: setting('AUDIT_ANCHOR_MS', milliseconds({ min: 100 }), {
    help: 'How often the head of the hash chain is stored in NATS, milliseconds',
    default: '10000',
  }),
  ...webhookSettings,
  auditStrictPolicy: auditPolicySettings.auditStrictPolicy,
  ...ingestSettings,
  ...busSettings('audit-sink'),
  ...opsSettings(8084),
  ...logSettings,
};

export type AuditSinkConfig = ConfigOf<typeof auditSinkSettings>;

/** @throws ColonnadeError `misconfigured` naming every fault */
export function readAuditSinkConfig(env: Readonly<Record<string, string | undefined>>): AuditSinkConfig {
  const config = readConfig(auditSinkSettings, env);
  const faults = [...webhookFaults(config), ...ingestFaults(config)];
  if (config.logCopy && config.logPath === '-') faults.push('AUDIT_LOG_COPY needs a file as AUDIT_LOG_PATH');
  if (faults.length === 0) return config;
  throw new ColonnadeError(
    'misconfigured',
    `the configuration has conflicting settings:\n  ${faults.join('\n  ')}`,
  );
}

/** What each setting alone cannot tell. */
function webhookFaults(config: AuditSinkConfig): string[] {
  const { webhookMaxEventBytes: event, webhookMaxBatchBytes: batch } = config;
  return batch >= event
    ? []
    : ['AUDIT_WEBHOOK_TRUNCATE_MAX_BATCH_SIZE must be at least AUDIT_WEBHOOK_TRUNCATE_MAX_EVENT_SIZE'];
}

function ingestFaults(config: AuditSinkConfig): string[] {
  if (config.ingestPort === undefined) return [];
  const faults: string[] = [];
  if (config.ingestCertFile === undefined) faults.push('INGEST_TLS_CERT_FILE is missing');
  if (config.ingestKeyFile === undefined) faults.push('INGEST_TLS_KEY_FILE is missing');
  if (config.ingestClientCaFile === undefined && config.ingestToken === undefined)
    faults.push(
      'one of INGEST_CLIENT_CA_FILE and INGEST_TOKEN is needed: without them, no sender can authenticate',
    );
  return faults;
}
