import { isIP } from 'node:net';
import {
  EXCHANGE_GOGC,
  EXCHANGE_PING_CONFIG,
  renderExchangeAccounts,
  renderNatsConfig,
  SERVER_PING_CONFIG,
} from '@colonnade/bus';
import { BUS_USERS, type BusUser, SHARED_FILES_PREFIX } from '@colonnade/contracts';
import { ensureCertificate } from '../certificates.ts';
import {
  getPublicHostname,
  getStateDir,
  type Installation,
  listAddresses,
  listHostsRunningPart,
} from '../installation.ts';
import { getConfigDir, type NatsPart } from '../parts.ts';
import { renderPathExport } from '../shipped/path-export.ts';
import type { FileMap } from '../text.ts';
import { buildHostOperator } from './host-operator.ts';

/** Room for the small streams, in addition to AUDIT, EVENTS and the streams sized from them. */
const SPARE_MIB = 4096;
export const DEFAULT_EVENTS_STREAM_MIB = 1024;
/**
 * Each stream has its own limit. The server's must not follow colonnade.yaml, because a stream can be larger than that
 * file says: it keeps its size when the setting is removed, and until the operator confirms a smaller one.
 */
export const MAX_FILE_BYTES = 2 ** 50;

/**
 * Each running backup holds the records of AUDIT with one of these readers. A wildcard would let the `backup` user delete
 * audit-sink's readers too.
 */
export const BACKUP_AUDIT_READERS = ['backup-1', 'backup-2', 'backup-3'] as const;

/** The `backup` user snapshots whole streams and restores them into an empty NATS. */
export const BACKUP_PERMISSIONS = {
  publish: [
    '$JS.API.STREAM.NAMES',
    '$JS.API.STREAM.INFO.*',
    '$JS.API.STREAM.SNAPSHOT.*',
    '$JS.API.STREAM.RESTORE.*',
    '$JS.SNAPSHOT.>',
    '$JS.API.STREAM.MSG.GET.EVENTS',
    '$JS.API.STREAM.MSG.GET.KMS_STATE',
    // These save the files that are shared during a snapshot, and restore them.
    '$JS.API.STREAM.MSG.GET.SHARED_FILES',
    '$JS.API.DIRECT.GET.SHARED_FILES',
    `${SHARED_FILES_PREFIX}.>`,
    ...BACKUP_AUDIT_READERS.flatMap((reader) => [
      `$JS.API.CONSUMER.CREATE.AUDIT.${reader}`,
      `$JS.API.CONSUMER.DELETE.AUDIT.${reader}`,
    ]),
  ],
  subscribe: ['_INBOX.backup.>'],
};

/** The only user in the NATS system account. All it can do is remove a replaced host from the cluster. */
export const PEER_REMOVAL_USER = 'peers';
export const REMOVE_PEER_SUBJECT = '$JS.API.SERVER.REMOVE';
const PEERS_PERMISSIONS = { publish: [REMOVE_PEER_SUBJECT], subscribe: [`_INBOX.${PEER_REMOVAL_USER}.>`] };

/** The value of NATS_URL or EXCHANGE_URL. */
export const buildNatsUrl = (site: Installation, part: NatsPart = 'nats'): string =>
  listAddresses(site, part)
    .map((address) => `tls://${address}`)
    .join(',');

/** The disk space that the streams may use on each server. */
export function computeNatsCapacityMib({ config }: Installation): number {
  const {
    audit_mib,
    events_mib = DEFAULT_EVENTS_STREAM_MIB,
    hook_history_mib,
    shared_files_mib = 0,
  } = config.streams;
  // The default size of EVENTS_EXTERNAL fits in the spare space, so existing volumes need not grow for it.
  const serviceEventsMib = Math.max(events_mib, config.streams.service_events_mib ?? 0);
  return 2 * audit_mib + events_mib + serviceEventsMib + hook_history_mib + shared_files_mib + SPARE_MIB;
}

/** The files of one nats-server for Colonnade's services. */
export function buildNatsFiles(site: Installation, host: string): FileMap {
  const { secrets } = site;
  const keys = BUS_USERS.map((user) => [user, secrets.nkey(user).publicKey]);
  const config = renderNatsConfig({
    serverName: host,
    host: '0.0.0.0',
    port: site.ports.nats,
    storeDir: getStateDir(site, 'nats'),
    publicKeys: Object.fromEntries(keys) as Record<BusUser, string>,
    extraUsers: [
      { name: 'backup', publicKey: secrets.nkey('backup').publicKey, permissions: BACKUP_PERMISSIONS },
      ...(site.hosts.length > 0 ? [buildHostOperator(site)] : []),
    ],
    ...(site.hosts.length > 1 && {
      systemUser: {
        name: PEER_REMOVAL_USER,
        publicKey: secrets.nkey(PEER_REMOVAL_USER).publicKey,
        permissions: PEERS_PERMISSIONS,
      },
    }),
    syncAlways: true,
    maxFileBytes: MAX_FILE_BYTES,
  });
  return buildServerFiles(site, 'nats', host, config);
}

/** The files of one nats-server for outside services. */
export function buildExchangeServerFiles(site: Installation, host: string): FileMap {
  const config = `server_name: "${host}"
port: ${site.ports.exchange}
jetstream { store_dir: "${getStateDir(site, 'exchange')}", sync_interval: always }
${renderExchangeAccounts(site.secrets.get('exchange-key'))}`;
  return buildServerFiles(site, 'exchange', host, config);
}

/** The lines of a start script that set Go's options, unless the environment has its own. */
export function renderGoExports(part: NatsPart): string {
  return part === 'exchange' ? `export GOGC=\${GOGC:-${EXCHANGE_GOGC}}\n` : '';
}

/** Adds TLS and routes. Routes require a certificate from their own CA, plus the cluster's password. */
function buildServerFiles(site: Installation, part: NatsPart, host: string, serverConfig: string): FileMap {
  const { config } = site;
  const dir = getConfigDir(part);
  // At an IP address, nats.js before 3.5 expects "localhost" in the certificate. Other people's clients of the exchange
  // need that name.
  const names = [
    host,
    ...(isIP(host) ? ['localhost'] : []),
    ...(config.kubernetes ? listKubernetesNames(site, part) : []),
    ...(part === 'exchange' ? [getPublicHostname(site)] : []),
  ];
  const files = {
    ...ensureCertificate(site, `${part}-${host}`, names),
    start: `${renderGoExports(part)}${renderPathExport(site, host, 'nats-server')}exec nats-server -c ${dir}/nats.conf\n`,
    'nats.conf': `${serverConfig}tls { cert_file: "${dir}/tls.crt", key_file: "${dir}/tls.key", timeout: 10 }
http: "${config.kubernetes ? '0.0.0.0' : '127.0.0.1'}:${site.ports[`${part}Monitor`]}"
${site.isCluster ? renderClusterConfig(site, part, host) : ''}`,
  };
  if (!site.isCluster) return files;
  const route =
    part === 'nats'
      ? ensureCertificate(site, `route-${host}`, [host], 'routes-ca')
      : ensureCertificate(site, `exchange-route-${host}`, [host], 'exchange-routes-ca');
  return {
    ...files,
    'route.crt': route['tls.crt'],
    'route.key': route['tls.key'],
    'routes-ca.crt': route['ca.crt'],
  };
}

function listKubernetesNames({ config, secrets }: Installation, part: NatsPart): string[] {
  const service = `${part}.${config.kubernetes}.svc`;
  const outside = part === 'exchange' ? config.outside?.exchange : undefined;
  // Certificates that the operator provides don't need the optional names. `kubectl port-forward` uses localhost.
  const isProvided = secrets.has('ca.crt') && !secrets.has('ca.key');
  const optional = [`${service}.cluster.local`, 'localhost', '127.0.0.1'];
  return [service, ...(outside ? [outside.address] : []), ...(isProvided ? [] : optional)];
}

function renderClusterConfig(site: Installation, part: NatsPart, host: string): string {
  const dir = getConfigDir(part);
  const port = site.ports[`${part}Routes`];
  const password = site.secrets.get(`${part}-routes`);
  const peers = listHostsRunningPart(site, part).filter((other) => other !== host);
  // Otherwise servers advertise each other's IP addresses, which are not in the certificates.
  const advertise = isIP(host) ? '' : `  advertise: "${host}:${port}"\n`;
  const clientPings = part === 'nats' ? SERVER_PING_CONFIG : EXCHANGE_PING_CONFIG;
  const routePings = SERVER_PING_CONFIG.replaceAll(/^(?=.)/gmu, '  ');
  // By default, a server takes up to two minutes to drop its clients, which is longer than a pod may take to stop.
  const lameDuck = site.config.kubernetes ? 'lame_duck_grace_period: 3s\nlame_duck_duration: 30s\n' : '';
  return `${lameDuck}${clientPings}cluster {
  name: "${part === 'nats' ? 'colonnade' : part}"
  port: ${port}
${advertise}  no_advertise: true
${routePings}  authorization { user: "route", password: "${password}", timeout: 10 }
  tls { cert_file: "${dir}/route.crt", key_file: "${dir}/route.key", ca_file: "${dir}/routes-ca.crt", timeout: 10 }
  routes: ${JSON.stringify(peers.map((other) => `nats-route://route:${password}@${other}:${port}`))}
}
`;
}
