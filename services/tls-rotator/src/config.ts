import { auditPolicySettings } from '@colonnade/audit';
import {
  busSettings,
  commaSeparated,
  filePath,
  fileWatchSettings,
  type InferConfig,
  logSettings,
  milliseconds,
  opsServerSettings,
  optionalSetting,
  plainText,
  readConfig,
  setting,
  wholeNumber,
  withValidation,
} from '@colonnade/service-kit';
import { parseAllowedAddresses } from './spec.ts';

const folder = withValidation(
  plainText,
  (path) => /^(\/[A-Za-z0-9._-]+)+\/$/u.test(path),
  'has an entry that is not a folder; use a path with a slash at both ends, such as /etc/kubernetes/',
);

/** A shorter interval would keep a core busy. */
const interval = milliseconds({ min: 100 });

export const tlsRotatorSettings = {
  kubeconfigFile: optionalSetting('KUBECONFIG_FILE', filePath, {
    help: "Kubeconfig of the cluster. Unset: the pod's service account",
  }),
  namespace: setting('POD_NAMESPACE', plainText, {
    help: "Namespace that holds tls-rotator's Lease and Secrets",
    default: 'colonnade',
  }),
  identity: optionalSetting('POD_NAME', plainText, {
    help: 'Name of this replica in the Lease. Unset: the host name',
  }),
  sourceNamespaces: setting('ALLOWED_SOURCE_NAMESPACES', commaSeparated(plainText, { min: 1 }), {
    help: 'Namespaces that may contain source Secrets, separated by commas',
  }),
  pathPrefixes: setting('ALLOWED_NODE_PATHS', commaSeparated(folder, { min: 1 }), {
    help: 'Folders on a node that tls-rotator may write to, separated by commas',
    default: '/etc/kubernetes/',
  }),
  nodeAddresses: optionalSetting('ALLOWED_NODE_ADDRESSES', parseAllowedAddresses, {
    help: 'Allowed node addresses and networks, separated by commas. Unset: none',
  }),
  leaseMs: setting('LEASE_MS', interval, {
    help: 'Time until another replica takes over, in milliseconds',
    default: '15000',
  }),
  resyncMs: setting('RESYNC_MS', interval, {
    help: 'Interval between full resyncs, in milliseconds',
    default: '600000',
  }),
  watchSilenceMs: setting('WATCH_SILENCE_MS', interval, {
    help: 'Time without an event before a watch is reopened, in milliseconds',
    default: '150000',
  }),
  nodePollMs: setting('NODE_POLL_MS', interval, {
    help: 'Interval between checks of a node, in milliseconds',
    default: '2000',
  }),
  writers: setting('SECRET_WRITERS', wholeNumber({ min: 1, max: 256 }), {
    help: 'Number of Secrets to write concurrently',
    default: '16',
  }),
  spoolDir: setting('SPOOL_DIR', filePath, {
    help: 'Folder for audit records and events that are waiting for NATS',
  }),
  ...auditPolicySettings,
  ...busSettings('tls-rotator'),
  ...opsServerSettings(8085),
  ...fileWatchSettings,
  ...logSettings,
};

export type TlsRotatorConfig = InferConfig<typeof tlsRotatorSettings>;

/** @throws ColonnadeError `misconfigured` listing every problem */
export function readTlsRotatorConfig(env: Readonly<Record<string, string | undefined>>): TlsRotatorConfig {
  return readConfig(tlsRotatorSettings, env);
}
