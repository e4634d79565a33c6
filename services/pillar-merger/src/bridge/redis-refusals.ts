// Finds the masters that Redis refuses. Their requests never reach a merger, so Redis's ACL log is the only evidence.
import { bridgeRefreshKey, type MasterRedisAuthRefusal, masterRedisUser } from '@colonnade/contracts';
import type { Redis } from 'ioredis';
import { createRedis, type RedisConnectionConfig } from './redis.ts';
import { unlessAborted, withConnection } from './short-connection.ts';

export type RefusedMasterWatch = {
  poll(round: { signal: AbortSignal }): Promise<void>;
  list(): MasterRedisAuthRefusal[];
};

type LogEntry = Readonly<Record<string, unknown>>;

/** Redis's default for `acllog-max-len`. */
const LOG_ENTRIES = 128;
/** The commands that a request needs. Client libraries try others, such as CLIENT SETINFO, and work without them. */
const REQUIRED_COMMANDS: ReadonlySet<unknown> = new Set([
  'fcall',
  'xadd',
  'xlen',
  'exists',
  'time',
  'blpop',
  'lpop',
]);

export function createRefusedMasterWatch(
  address: RedisConnectionConfig,
  listMasters: () => readonly string[],
): RefusedMasterWatch {
  let refusals: MasterRedisAuthRefusal[] = [];
  return {
    async poll({ signal }) {
      const pendingRead = withConnection(createRedis(address, 'commands', 'health'), (redis) =>
        readRefusals(redis, listMasters()),
      );
      // The bridge reports an unusable Redis, and reading the log is an optional right.
      refusals =
        (await unlessAborted(
          pendingRead.catch(() => []),
          signal,
        )) ?? refusals;
    },
    list: () => refusals,
  };
}

/** No text from the log is passed on, because a client may have sent a password in place of its username. */
async function readRefusals(redis: Redis, masters: readonly string[]): Promise<MasterRedisAuthRefusal[]> {
  const requestedAtMs = Date.now();
  const log = await readAclLog(redis);
  return masters.flatMap((master) => {
    // The log has the newest entry first.
    const latestEntry = log.find(
      (entry) => entry.username === masterRedisUser(master) && isBlockingRequests(entry),
    );
    if (latestEntry === undefined) return [];
    const at_ms = requestedAtMs - Math.round(1000 * Number(latestEntry['age-seconds']));
    return { master, kind: latestEntry.reason === 'auth' ? 'password' : 'permission', at_ms };
  });
}

export async function readAclLog(redis: Redis): Promise<LogEntry[]> {
  // A master can fill the log with huge key names, in which case Redis should drop this connection.
  await redis.call('CLIENT', 'NO-EVICT', 'OFF');
  return ((await redis.call('ACL', 'LOG', LOG_ENTRIES)) as unknown[][]).map(toEntry);
}

function toEntry(fields: readonly unknown[]): LogEntry {
  return Object.fromEntries(
    fields.flatMap((key, index) => (index % 2 === 0 ? [[key, fields[index + 1]]] : [])),
  );
}

function isBlockingRequests({ reason, object }: LogEntry): boolean {
  if (reason === 'key') return !String(object).startsWith(bridgeRefreshKey(''));
  return reason === 'auth' || (reason === 'command' && REQUIRED_COMMANDS.has(object));
}
