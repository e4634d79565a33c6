import { certificate } from '../certificates.ts';
import { addressesOf, type Installation, stateDir } from '../installation.ts';
import { configDir } from '../parts.ts';
import { type Files, toYaml } from '../text.ts';

const DIR = configDir('mongodb');
/** The name of both the database and the replica set. */
export const DATABASE = 'colonnade';

/** The value of STORE_URL. */
export const mongodbUrl = (site: Installation): string =>
  `mongodb://${addressesOf(site, 'mongodb').join(',')}/${DATABASE}?replicaSet=${DATABASE}`;

export function mongodbFiles(site: Installation, host: string): Files {
  const { 'tls.key': key, ...certificates } = certificate(site.secrets, `mongodb-${host}`, [host]);
  const tls = {
    mode: 'requireTLS',
    certificateKeyFile: `${DIR}/tls.pem`,
    CAFile: `${DIR}/ca.crt`,
    allowConnectionsWithoutCertificates: true,
  };
  return {
    ...certificates,
    'tls.pem': certificates['tls.crt'] + key,
    'members.key': site.secrets.get('mongodb-members'),
    'mongod.conf': toYaml({
      net: { port: site.ports.mongodb, bindIp: '0.0.0.0', unixDomainSocket: { enabled: false }, tls },
      replication: { replSetName: DATABASE, oplogSizeMB: 2048 },
      security: { authorization: 'enabled', keyFile: `${DIR}/members.key` },
      setParameter: { enableLocalhostAuthBypass: false, shutdownTimeoutMillisForSignaledShutdown: 3000 },
      storage: { dbPath: stateDir(site, 'mongodb') },
      systemLog: { quiet: true },
    }),
    start: `exec mongod --config ${DIR}/mongod.conf\n`,
  };
}
