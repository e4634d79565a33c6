import { globSync } from 'node:fs';
import path from 'node:path';
import { BRIDGE_ALIVE_KEY, buildMergerAclRules, LIMITS } from '@colonnade/contracts';
import { getValkeyCommandLogSettings } from '@colonnade/embedded/servers';
import { ensureCertificate } from '../certificates.ts';
import {
  getImage,
  getStateDir,
  type Installation,
  type Instance,
  listHostsRunningPart,
} from '../installation.ts';
import { getConfigDir, SERVER_PROGRAMS } from '../parts.ts';
import type { SecretsFolder } from '../secrets.ts';
import { type FileMap, sha256 } from '../text.ts';

/**
 * The name that the Sentinels use for Redis. It is in every Redis and Sentinel certificate, because Salt checks only
 * one name.
 */
export const REDIS_SENTINEL_SERVICE_NAME = 'colonnade-bridge';

const FAILOVER_ACL =
  '+multi +exec +slaveof +replicaof +failover +ping +subscribe +publish +role +info +config|rewrite +client|setname +client|kill +script|kill';
const SENTINEL_QUERY_ACL =
  '+ping +hello +auth +client|setname +sentinel|get-master-addr-by-name +sentinel|master +sentinel|masters +sentinel|replicas +sentinel|sentinels +subscribe &+switch-master';

/** The ACL rule for a Sentinel's clients, which have no password. */
export const SENTINEL_CLIENT_ACL = `default reset on nopass ${SENTINEL_QUERY_ACL}`;

/** The masters that have a Redis user. */
export const listMasterIds = (secrets: SecretsFolder): string[] =>
  globSync('*/users.acl', { cwd: secrets.path('masters') })
    .sort()
    .map((file) => path.dirname(file));

/** The certificate that a Redis or Sentinel server presents to the masters. */
export const getBridgeCertificateSpec = ({ part, host }: Instance) => ({
  name: `${part}-${host}`,
  hosts: [host, REDIS_SENTINEL_SERVICE_NAME],
});

function buildTlsFiles(site: Installation, instance: Instance): FileMap {
  const { name, hosts } = getBridgeCertificateSpec(instance);
  return ensureCertificate(site, name, hosts);
}

/** The lines of users.acl. They are the same on every Redis, so that a failover never locks out a Salt master. */
export function buildRedisAclLines({ secrets, config }: Installation): string[] {
  const renderUser = (name: string) =>
    `user colonnade-${name} reset on #${sha256(secrets.get(`redis-${name}`))}`;
  return [
    'user default reset off',
    `${renderUser('admin')} ~* &* +@all`,
    `${renderUser('replica')} +psync +replconf +ping`,
    `${renderUser('sentinel')} &__sentinel__:hello ${FAILOVER_ACL}`,
    `user pillar-merger ${buildMergerAclRules(secrets.get('redis-merger')).join(' ')}`,
    ...(config.outside?.bridge ? [`${renderUser('gateway')} +role +exists %R~${BRIDGE_ALIVE_KEY}`] : []),
    ...listMasterIds(secrets).map((id) => secrets.get(`masters/${id}/users.acl`)),
  ];
}

/**
 * Builds the files for one Redis server. Replies contain decrypted secrets, so they must never reach a disk or a log.
 */
export function buildRedisFiles(site: Installation, host: string): FileMap {
  const server = site.config.image ? getImage(site, 'redis') : site.facts.get(host)?.redisVersion;
  const extraSettings = getValkeyCommandLogSettings(server ?? '');
  return {
    ...buildTlsFiles(site, { part: 'redis', host }),
    'users.acl': `${buildRedisAclLines(site).join('\n')}\n`,
    'redis.conf': `${renderListenerConfig(site, 'redis')}
masteruser colonnade-replica
masterauth ${site.secrets.get('redis-replica')}
replica-announce-ip ${host}
save ""
appendonly no
repl-diskless-sync yes
repl-diskless-sync-delay 0
repl-diskless-load swapdb
shutdown-on-sigterm nosave
shutdown-on-sigint nosave
crash-log-enabled no
crash-memcheck-enabled no
slowlog-log-slower-than -1
maxmemory 1gb
maxmemory-policy noeviction
proto-max-bulk-len ${LIMITS.redisBulkBytes}
client-query-buffer-limit ${LIMITS.redisQueryBufferBytes}
maxmemory-clients ${LIMITS.redisClientsBytes}
${extraSettings.map((line) => `${line}\n`).join('')}`,
    start: buildRedisStartScript(site, host),
  };
}

/** @param roleScript lines that may change `$role` */
export function buildRedisStartScript(site: Installation, host: string, roleScript = ''): string {
  const [firstHost] = listHostsRunningPart(site, 'redis');
  return `# Redis writes the role that the Sentinels give it into its file. Only that line outlives a restart.
cd ${getStateDir(site, 'redis')}
role='${host === firstHost ? '' : `replicaof ${firstHost} ${site.ports.redis}`}'
[ ! -e redis.conf ] || role=$(sed -n '/^replicaof /p' redis.conf)
${roleScript}{ cat ${getConfigDir('redis')}/redis.conf; echo "$role"; } >next.conf
mv next.conf redis.conf
exec ${getRedisProgram(site, host)} "$PWD/redis.conf"
`;
}

/** The files of one Sentinel. A client without a password can only ask where the servers are. */
export function buildSentinelFiles(site: Installation, host: string): FileMap {
  const password = site.secrets.get('sentinel');
  const configFile = `${getConfigDir('sentinel')}/sentinel.conf`;
  return {
    ...buildTlsFiles(site, { part: 'sentinel', host }),
    'users.acl': `user ${SENTINEL_CLIENT_ACL}\nuser colonnade-sentinel on #${sha256(password)} &* +@all\n`,
    'sentinel.conf': `${renderListenerConfig(site, 'sentinel')}
sentinel myid ${sha256(host).slice(0, 40)}
sentinel resolve-hostnames yes
sentinel announce-hostnames yes
sentinel announce-ip ${host}
sentinel sentinel-user colonnade-sentinel
sentinel sentinel-pass ${password}
sentinel monitor ${REDIS_SENTINEL_SERVICE_NAME} ${listHostsRunningPart(site, 'redis')[0]} ${site.ports.redis} 2
${listHostsRunningPart(site, 'redis')
  .slice(1)
  .map((replica) => `sentinel known-replica ${REDIS_SENTINEL_SERVICE_NAME} ${replica} ${site.ports.redis}`)
  .join('\n')}
sentinel auth-user ${REDIS_SENTINEL_SERVICE_NAME} colonnade-sentinel
sentinel auth-pass ${REDIS_SENTINEL_SERVICE_NAME} ${site.secrets.get('redis-sentinel')}
sentinel down-after-milliseconds ${REDIS_SENTINEL_SERVICE_NAME} 3000
sentinel failover-timeout ${REDIS_SENTINEL_SERVICE_NAME} 10000
`,
    start: `# A Sentinel keeps what it learns in its file, so only a changed configuration replaces that file.
cd ${getStateDir(site, 'sentinel')}
cmp -s ${configFile} given.conf || { cp ${configFile} sentinel.conf; cp ${configFile} given.conf; }
exec ${getRedisProgram(site, host)} "$PWD/sentinel.conf" --sentinel
`,
  };
}

const getRedisProgram = ({ facts }: Installation, host: string): string =>
  facts.get(host)?.redisProgram ?? SERVER_PROGRAMS.redis.program;

function renderListenerConfig(site: Installation, part: 'redis' | 'sentinel'): string {
  const dir = getConfigDir(part);
  return `bind 0.0.0.0
port 0
tls-port ${site.ports[part]}
tls-auth-clients no
tls-replication yes
tls-cert-file ${dir}/tls.crt
tls-key-file ${dir}/tls.key
tls-ca-cert-file ${dir}/ca.crt
aclfile ${dir}/users.acl
dir ${getStateDir(site, part)}`;
}
