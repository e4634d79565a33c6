// Finds out which Redis servers and Sentinels work, so that `colonnade health` notices when a failover no longer could.
import type { ClusterMember } from '@colonnade/contracts';
import type { Redis } from 'ioredis';
import { createRedis, createSentinel, type RedisConnectionConfig } from './redis.ts';
import { unlessAborted, withConnection } from './short-connection.ts';

type Sentinels = NonNullable<RedisConnectionConfig['sentinels']>;
type Server = Readonly<Record<string, string | undefined>>;

/** One Sentinel's view. `replicas` is undefined if the Sentinel's ACL does not allow listing them. */
type SentinelView = { primary: Server; replicas: Server[] | undefined };

export type RedisMemberWatch = {
  refresh(round: { signal: AbortSignal }): Promise<void>;
  list(): ClusterMember[];
};

export function createRedisMemberWatch(address: RedisConnectionConfig): RedisMemberWatch {
  let members: ClusterMember[] = [];
  return {
    async refresh({ signal }) {
      if (address.sentinels === undefined) return;
      members = (await unlessAborted(findMembers(address, address.sentinels), signal)) ?? members;
    },
    list: () => members,
  };
}

async function findMembers(
  address: RedisConnectionConfig,
  { hosts, name }: Sentinels,
): Promise<ClusterMember[]> {
  const results = await Promise.allSettled(
    hosts.map((host) =>
      withConnection(createSentinel(address, host), (sentinel) => readView(sentinel, name)),
    ),
  );
  const sentinels = hosts.map(({ host, port }, index): ClusterMember => {
    const result = results[index];
    const fault = result?.status === 'rejected' ? describeFailure(result.reason) : null;
    return { kind: 'Sentinel', address: `${host}:${port}`, fault };
  });
  const views = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  const reportedServers = views.flatMap(({ primary, replicas = [] }) => [primary, ...replicas].map(toMember));
  // A server works if any Sentinel sees it working, because a Sentinel can be cut off or list an address twice.
  const servers = new Map(
    reportedServers.filter(({ fault }) => fault !== null).map((server) => [server.address, server]),
  );
  for (const server of reportedServers) if (server.fault === null) servers.set(server.address, server);
  const isListed = views.length === 0 || views.some(({ replicas }) => replicas !== undefined);
  return [...sentinels, ...servers.values(), ...(isListed ? [] : await inferReplicas(address, views))];
}

async function readView(sentinel: Redis, name: string): Promise<SentinelView> {
  const callIfAllowed = (command: string) =>
    sentinel.call('SENTINEL', command, name).catch((error: Error) => {
      if (!error.message.startsWith('NOPERM')) throw error;
    });
  const primaryFields = (await callIfAllowed('MASTER')) as string[] | undefined;
  const replicas = (await callIfAllowed('REPLICAS')) as string[][] | undefined;
  const primary = primaryFields === undefined ? await locatePrimary(sentinel, name) : toServer(primaryFields);
  return { primary, replicas: replicas?.map(toServer) };
}

/** Uses the one command that every merger is allowed. It gives no count, but a failover needs at least one replica. */
async function locatePrimary(sentinel: Redis, name: string): Promise<Server> {
  const [ip, port] = (await sentinel.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', name)) as string[];
  return { ip, port, 'num-slaves': '1' };
}

function toServer(flat: readonly string[]): Server {
  return Object.fromEntries(flat.flatMap((key, index) => (index % 2 === 0 ? [[key, flat[index + 1]]] : [])));
}

function toMember({ ip, port, flags = '', 'master-link-status': link = 'ok' }: Server): ClusterMember {
  const member = { kind: 'Redis', address: `${ip}:${port}` };
  if (/s_down|disconnected/u.test(flags)) return { ...member, fault: 'does not answer' };
  return { ...member, fault: link === 'ok' ? null : 'is not in sync with the primary' };
}

/** Compares the primary's replicas with the number that the Sentinels know. The missing ones cannot be named. */
async function inferReplicas(
  address: RedisConnectionConfig,
  views: readonly SentinelView[],
): Promise<ClusterMember[]> {
  const expectedCount = Math.min(...views.map(({ primary }) => Number(primary['num-slaves'])));
  const info = await withConnection(createRedis(address, 'commands', 'health'), (redis) =>
    redis.info('replication'),
  ).catch(() => '');
  const online = Array.from(info.matchAll(/ip=([^,]+),port=(\d+),state=online/gu), ([, ip, port]) =>
    toMember({ ip, port }),
  );
  const fault =
    'is not in sync with the primary (to see its address, allow +sentinel|replicas on the Sentinels)';
  const missing = Array.from(
    { length: expectedCount - online.length },
    (_, index) => `replica ${online.length + index + 1}`,
  );
  return [...online, ...missing.map((name) => ({ kind: 'Redis', address: name, fault }))];
}

function describeFailure({ name, message }: Error): string {
  return name === 'ReplyError' ? `refuses to answer (${message.slice(0, 200)})` : 'does not answer';
}
