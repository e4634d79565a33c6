// No merger reads the stream of a master that isn't registered, so only Redis knows that it is asking.
import { bridgeRequestKey, masterRedisUser, type UnregisteredMaster, zMasterId } from '@colonnade/contracts';
import type { Redis } from 'ioredis';
import { createRedis, type RedisConnectionConfig } from './redis.ts';
import { readAclLog } from './redis-refusals.ts';
import { unlessAborted, withConnection } from './short-connection.ts';

export type UnregisteredMasterWatch = {
  poll(round: { signal: AbortSignal }): Promise<void>;
  list(): UnregisteredMaster[];
};

const MIN_ATTEMPTS = 3;
const RECENT_MS = 3_600_000;
const MAX_LISTED = 10;

export function createUnregisteredMasterWatch(
  address: RedisConnectionConfig,
  listMasters: () => Promise<readonly { id: string }[]>,
): UnregisteredMasterWatch {
  const trackRequests = createAttemptTracker();
  const trackLogins = createAttemptTracker();
  let masters: UnregisteredMaster[] = [];
  const findMasters = async (redis: Redis): Promise<UnregisteredMaster[]> => {
    const registered = new Set((await listMasters()).map(({ id }) => id));
    const loggedIn = trackRequests(await readRequestCounts(redis), registered);
    // Reading the log is an optional right.
    const refused = trackLogins(await countRefusedLogins(redis).catch(() => new Map()), registered);
    return [...new Set([...loggedIn, ...refused])]
      .slice(0, MAX_LISTED)
      .map((master) => ({ master, has_login: loggedIn.includes(master) }));
  };
  return {
    async poll({ signal }) {
      // Other checks report an unusable Redis or store.
      const search = withConnection(createRedis(address, 'commands', 'health'), findMasters).catch(() => []);
      masters = (await unlessAborted(search, signal)) ?? masters;
    },
    list: () => masters,
  };
}

/** Counts only the attempts that a master made while it wasn't registered, so that a retired one is never named. */
function createAttemptTracker() {
  const attempts = new Map<string, { count: number; atMs: number }>();
  let previous: { counts: ReadonlyMap<string, number>; registered: ReadonlySet<string> } | undefined;
  return (counts: ReadonlyMap<string, number>, registered: ReadonlySet<string>): string[] => {
    for (const [master, count] of counts) {
      if (previous === undefined || previous.registered.has(master)) continue;
      const added = count - (previous.counts.get(master) ?? 0);
      if (added > 0 && zMasterId.safeParse(master).success)
        attempts.set(master, { count: (attempts.get(master)?.count ?? 0) + added, atMs: performance.now() });
    }
    previous = { counts, registered };
    for (const [master, { atMs }] of attempts)
      if (registered.has(master) || performance.now() - atMs > RECENT_MS) attempts.delete(master);
    return [...attempts].filter(([, { count }]) => count >= MIN_ATTEMPTS).map(([master]) => master);
  };
}

async function readRequestCounts(redis: Redis): Promise<Map<string, number>> {
  const rows = (await redis.fcall('colonnade_bridge_counts', 0)) as [string, number][];
  return new Map(rows.map(([key, count]) => [key.slice(bridgeRequestKey('').length), count]));
}

/** Only a name with a master's prefix is passed on, because a client may have sent a password as its username. */
async function countRefusedLogins(redis: Redis): Promise<Map<string, number>> {
  const prefix = masterRedisUser('');
  const counts = new Map<string, number>();
  for (const { reason, username, count } of await readAclLog(redis)) {
    if (reason !== 'auth' || !String(username).startsWith(prefix)) continue;
    const master = String(username).slice(prefix.length);
    counts.set(master, (counts.get(master) ?? 0) + Number(count));
  }
  return counts;
}
