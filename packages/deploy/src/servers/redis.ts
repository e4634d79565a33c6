import { Redis } from 'ioredis';
import { buildRedisAclLines, REDIS_SENTINEL_SERVICE_NAME, SENTINEL_CLIENT_ACL } from '../config/redis.ts';
import { filterReachable, type Installation, listHostsRunningPart } from '../installation.ts';
import { getConfigDir } from '../parts.ts';
import { tryUntilTimeout } from '../retry.ts';

const FAILOVER_TIMEOUT_MS = 15_000;

const LOGINS = {
  redis: ['colonnade-admin', 'redis-admin'],
  sentinel: ['colonnade-sentinel', 'sentinel'],
} as const;

async function connect(site: Installation, part: keyof typeof LOGINS, host: string) {
  const { secrets, timeoutMs = 5000 } = site;
  const [username, secret] = LOGINS[part];
  const redis = new Redis(site.ports[part], host, {
    username,
    password: secrets.get(secret),
    tls: { ca: secrets.get('ca.crt'), servername: REDIS_SENTINEL_SERVICE_NAME },
    protocol: 2,
    lazyConnect: true,
    enableReadyCheck: false,
    retryStrategy: () => null,
    connectTimeout: timeoutMs,
    commandTimeout: timeoutMs,
  });
  // `connect` only reports that the connection closed. The error event has the reason.
  await new Promise((resolve, reject) => redis.on('error', reject).connect().then(resolve, reject));
  return Object.assign(redis, { [Symbol.dispose]: () => redis.disconnect() });
}

/** @throws Error unless this server is either a synced replica or a primary that has a replica */
export async function probeRedis(site: Installation, host: string): Promise<string> {
  using redis = await connect(site, 'redis', host);
  const [role, primary, replicas, link] = (await redis.call('ROLE')) as [string, string, unknown[], string];
  if (role !== 'master' && link !== 'connected')
    throw new Error(`a replica that is not in sync with ${primary}`);
  if (role !== 'master') return `replica of ${primary}`;
  if (site.isCluster && replicas.length === 0) throw new Error('a primary without a replica');
  return 'primary';
}

/** @throws Error unless this Sentinel can reach enough other Sentinels for a failover */
export async function probeSentinel(site: Installation, host: string): Promise<string> {
  using sentinel = await connect(site, 'sentinel', host);
  await sentinel.call('SENTINEL', 'CKQUORUM', REDIS_SENTINEL_SERVICE_NAME);
  return 'has a quorum';
}

/** Makes a server read its certificate's files again. */
export async function reloadRedisCertificate(site: Installation, host: string): Promise<void> {
  using redis = await connect(site, 'redis', host);
  await redis.call('CONFIG', 'SET', 'tls-cert-file', `${getConfigDir('redis')}/tls.crt`);
}

/**
 * If this server is the primary, has the Sentinels promote a replica, and sends the clients there. Otherwise they would
 * wait for the restart, and the server would come back empty and erase its replicas. Only warns on failure.
 */
export async function demoteRedis(site: Installation, host: string): Promise<void> {
  const failure = await tryUntilTimeout(site, FAILOVER_TIMEOUT_MS, () => failOver(site, host));
  if (failure !== undefined)
    site.print(`warning: redis on ${host} restarts while it may be the primary (${failure})`);
}

async function failOver(site: Installation, host: string): Promise<void> {
  using redis = await connect(site, 'redis', host);
  if (((await redis.call('ROLE')) as string[])[0] !== 'master') return;
  using stack = new DisposableStack();
  const sentinels: Redis[] = [];
  for (const sentinelHost of filterReachable(site, listHostsRunningPart(site, 'sentinel')))
    sentinels.push(stack.use(await connect(site, 'sentinel', sentinelHost)));
  const fetchPrimary = async (sentinel: Redis) =>
    (await sentinel.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', REDIS_SENTINEL_SERVICE_NAME)) as [
      string,
      string,
    ];
  const [first] = sentinels as [Redis];
  if ((await fetchPrimary(first))[0] === host)
    await first.call('SENTINEL', 'FAILOVER', REDIS_SENTINEL_SERVICE_NAME);
  // Until the clients move, a master that connects to the new primary finds no merger there, so poll quickly.
  const followNewPrimary = async () => {
    const primaries = await Promise.all(sentinels.map(fetchPrimary));
    if (primaries.some(([primary]) => primary === host)) throw new Error('a Sentinel still names it');
    await redis.call('REPLICAOF', ...(await fetchPrimary(first)));
  };
  const failure = await tryUntilTimeout(site, FAILOVER_TIMEOUT_MS, followNewPrimary, 25);
  if (failure !== undefined) throw new Error(failure);
  await redis.call('CLIENT', 'KILL', 'TYPE', 'normal');
  await redis.call('CONFIG', 'REWRITE');
  site.print(`${host}: redis is no longer the primary`);
}

export async function listRedisUsers(site: Installation, host: string): Promise<string[]> {
  using redis = await connect(site, 'redis', host);
  return (await redis.call('ACL', 'USERS')) as string[];
}

/** Syncs the users of every running Redis with users.acl. Avoids ACL LOAD, which would disconnect all clients. */
export async function syncRedisUsers(site: Installation): Promise<void> {
  const users = buildRedisAclLines(site).map((line) => line.split(' ').slice(1));
  for (const host of filterReachable(site, listHostsRunningPart(site, 'redis'))) {
    using redis = await connect(site, 'redis', host);
    const previousLines = (await redis.call('ACL', 'LIST')) as string[];
    for (const [name = '', ...rules] of users) {
      const hashes = previousLines.find((line) => line.startsWith(`user ${name} `))?.match(/#\w{64}/gu) ?? [];
      const transaction = redis.multi().call('ACL', 'SETUSER', name, ...rules);
      // Redis checks a password only when a client connects.
      if (hashes.some((hash) => !rules.includes(hash))) transaction.call('CLIENT', 'KILL', 'USER', name);
      for (const [error] of (await transaction.exec()) ?? []) if (error) throw error;
    }
    const staleUsers = (await listRedisUsers(site, host)).filter(
      (name) => !users.some(([user]) => user === name),
    );
    if (staleUsers.length === 0) continue;
    await redis.call('ACL', 'DELUSER', ...staleUsers);
    site.print(`${host}: removed the Redis users ${staleUsers.join(', ')}`);
  }
}

/** Updates the permissions of every running Sentinel's clients, so that a change needs no restart. */
export async function syncSentinelClientAcl(site: Installation): Promise<void> {
  for (const host of filterReachable(site, listHostsRunningPart(site, 'sentinel'))) {
    using sentinel = await connect(site, 'sentinel', host);
    await sentinel.call('ACL', 'SETUSER', ...SENTINEL_CLIENT_ACL.split(' '));
  }
}
