import { isIP } from 'node:net';
import { renderNatsConfig } from '@colonnade/bus';
import { BUS_USERS, type BusUser } from '@colonnade/contracts';
import { certificate } from '../certificates.ts';
import { addressesOf, hostsOf, type Installation, stateDir } from '../installation.ts';
import { configDir, PORTS } from '../parts.ts';
import type { Files } from '../text.ts';

const DIR = configDir('nats');
/** Room for the small streams, beside AUDIT, EVENTS and their shares. */
const SPARE_MIB = 4096;

/** The user `backup` copies whole streams out, and into a NATS that lacks them. */
const BACKUP_RIGHTS = {
  publish: [
    '$JS.API.STREAM.NAMES',
    '$JS.API.STREAM.INFO.*',
    '$JS.API.STREAM.SNAPSHOT.*',
    '$JS.API.STREAM.RESTORE.*',
    '$JS.SNAPSHOT.>',
  ],
  subscribe: ['_INBOX.backup.>'],
};

/** The value of NATS_URL. */
export const natsUrl = (site: Installation): string =>
  addressesOf(site, 'nats')
    .map((address) => `tls://${address}`)
    .join(',');

/** The files of one nats-server. Routes need a certificate of their own CA, and a password. */
export function natsFiles(site: Installation, host: string): Files {
  const { secrets, description } = site;
  // The NATS client expects "localhost" in the certificate of a server that it knows by an IP address.
  const names = [
    host,
    ...(isIP(host) ? ['localhost'] : []),
    ...(description.kubernetes ? [`nats.${description.kubernetes}.svc`] : []),
  ];
  const files = {
    ...certificate(secrets, `nats-${host}`, names),
    start: `exec nats-server -c ${DIR}/nats.conf\n`,
  };
  if (!site.isCluster) return { ...files, 'nats.conf': serverConfig(site, host) };
  const route = certificate(secrets, `route-${host}`, [host], 'routes-ca');
  return {
    ...files,
    'nats.conf': serverConfig(site, host) + clusterConfig(site, host),
    'route.crt': route['tls.crt'],
    'route.key': route['tls.key'],
    'routes-ca.crt': route['ca.crt'],
  };
}

function serverConfig(site: Installation, host: string): string {
  const { secrets, description } = site;
  const keys = BUS_USERS.map((user) => [user, secrets.nkey(user).publicKey]);
  const config = renderNatsConfig({
    serverName: host,
    host: '0.0.0.0',
    port: PORTS.nats,
    storeDir: stateDir(site, 'nats'),
    publicKeys: Object.fromEntries(keys) as Record<BusUser, string>,
    moreUsers: [{ name: 'backup', publicKey: secrets.nkey('backup').publicKey, rights: BACKUP_RIGHTS }],
    syncAlways: true,
    maxFileBytes:
      (2 * (description.streams.audit_mib + description.streams.events_mib) + SPARE_MIB) * 2 ** 20,
  });
  return `${config}tls { cert_file: "${DIR}/tls.crt", key_file: "${DIR}/tls.key", timeout: 10 }
http: "${description.kubernetes ? '0.0.0.0' : '127.0.0.1'}:${PORTS.natsMonitor}"
`;
}

function clusterConfig(site: Installation, host: string): string {
  const password = site.secrets.get('nats-routes');
  const others = hostsOf(site, 'nats').filter((other) => other !== host);
  return `cluster {
  name: "colonnade"
  port: ${PORTS.natsRoutes}
  no_advertise: true
  authorization { user: "route", password: "${password}", timeout: 10 }
  tls { cert_file: "${DIR}/route.crt", key_file: "${DIR}/route.key", ca_file: "${DIR}/routes-ca.crt", timeout: 10 }
  routes: ${JSON.stringify(others.map((other) => `nats-route://route:${password}@${other}:${PORTS.natsRoutes}`))}
}
`;
}
