import { ensureCertificate } from '../certificates.ts';
import { getStateDir, type Installation, listAddresses } from '../installation.ts';
import { getConfigDir } from '../parts.ts';
import { type FileMap, toYaml } from '../text.ts';

const DIR = getConfigDir('mongodb');
/** The name of both the database and the replica set. */
export const DATABASE_NAME = 'colonnade';

/** The value of STORE_URL. */
export const buildMongodbUrl = (site: Installation): string =>
  `mongodb://${listAddresses(site, 'mongodb').join(',')}/${DATABASE_NAME}?replicaSet=${DATABASE_NAME}`;

export function buildMongodbFiles(site: Installation, host: string): FileMap {
  const { 'tls.key': key, ...certificates } = ensureCertificate(site, `mongodb-${host}`, [host]);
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
      replication: { replSetName: DATABASE_NAME, oplogSizeMB: 2048 },
      security: { authorization: 'enabled', keyFile: `${DIR}/members.key` },
      setParameter: { enableLocalhostAuthBypass: false, shutdownTimeoutMillisForSignaledShutdown: 3000 },
      storage: { dbPath: getStateDir(site, 'mongodb') },
      systemLog: { quiet: true },
    }),
    start: `exec mongod --config ${DIR}/mongod.conf\n`,
  };
}
