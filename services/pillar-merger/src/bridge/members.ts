// Finds out which Redis servers and Sentinels work, so that `colonnade health` notices when a failover no longer could.
import type { Member } from '@colonnade/contracts';
import type { Redis } from 'ioredis';
import { createRedis, createSentinel, type RedisAddress } from './redis.ts';
import { unlessAborted, withConnection } from './short-connection.ts';

type Sentinels = NonNullable<RedisAddress['sentinels']>;
type Server = Readonly<Record<string, string | undefined>>;

/** One Sentinel's view. `replicas` is undefined if the Sentinel's ACL does not allow listing them. */
type View = { primary: Server; replicas: Server[] | undefined };

export type MemberWatch = { look(round: { signal: AbortSignal }): Promise<void>; list(): Member[] };

export function createMemberWatch(address: RedisAddress): MemberWatch {
  let members: Member[] = [];
  return {
    async look({ signal }) {
      if (address.sentinels === undefined) return;
      members = (await unlessAborted(findMembers(address, address.sentinels), signal)) ?? members;
    },
    list: () => members,
  };
}

async function findMembers(address: RedisAddress, { hosts, name }: Sentinels): Promise<Member[]> {
  const asked = await Promise.allSettled(
    hosts.map((one) => withConnection(createSentinel(address, one), (sentinel) => readView(sentinel, name))),
  );
  const sentinels = hosts.map(({ host, port }, index): Member => {
    const result = asked[index];
    const fault = result?.status === 'rejected' ? describeFailure(result.reason) : null;
    return { kind: 'Sentinel', address: `${host}:${port}`, fault };
  });
  const views = asked.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  const seen = views.flatMap(({ primary, replicas = [] }) => [primary, ...replicas].map(judgeServer));
  // A server works if any Sentinel sees it working, because a Sentinel can be cut off or list an address twice.
  const servers = new Map(seen.filter(({ fault }) => fault !== null).map((one) => [one.address, one]));
  for (const one of seen) if (one.fault === null) servers.set(one.address, one);
  const isListed = views.length === 0 || views.some(({ replicas }) => replicas !== undefined);
  return [...sentinels, ...servers.values(), ...(isListed ? [] : await countReplicas(address, views))];
}

async function readView(sentinel: Redis, name: string): Promise<View> {
  const askIfAllowed = (command: string) =>
    sentinel.call('SENTINEL', command, name).catch((thrown: Error) => {
      if (!thrown.message.startsWith('NOPERM')) throw thrown;
    });
  const described = (await askIfAllowed('MASTER')) as string[] | undefined;
  const replicas = (await askIfAllowed('REPLICAS')) as string[][] | undefined;
  const primary = described === undefined ? await locatePrimary(sentinel, name) : toServer(described);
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

function judgeServer({ ip, port, flags = '', 'master-link-status': link = 'ok' }: Server): Member {
  const member = { kind: 'Redis', address: `${ip}:${port}` };
  if (/s_down|disconnected/u.test(flags)) return { ...member, fault: 'does not answer' };
  return { ...member, fault: link === 'ok' ? null : 'is not in sync with the primary' };
}

/** Compares the primary's replicas with the number that the Sentinels know. The missing ones cannot be named. */
async function countReplicas(address: RedisAddress, views: readonly View[]): Promise<Member[]> {
  const known = Math.min(...views.map(({ primary }) => Number(primary['num-slaves'])));
  const info = await withConnection(createRedis(address, 'commands', 'health'), (redis) =>
    redis.info('replication'),
  ).catch(() => '');
  const online = Array.from(info.matchAll(/ip=([^,]+),port=(\d+),state=online/gu), ([, ip, port]) =>
    judgeServer({ ip, port }),
  );
  const fault =
    'is not in sync with the primary (to see its address, allow +sentinel|replicas on the Sentinels)';
  const missing = Array.from(
    { length: known - online.length },
    (_, index) => `replica ${online.length + index + 1}`,
  );
  return [...online, ...missing.map((name) => ({ kind: 'Redis', address: name, fault }))];
}

function describeFailure({ name, message }: Error): string {
  return name === 'ReplyError' ? `refuses to answer (${message.slice(0, 200)})` : 'does not answer';
}
