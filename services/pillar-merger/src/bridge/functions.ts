import { readFileSync } from 'node:fs';
import {
  BRIDGE_FN_GUARD,
  BRIDGE_GROUP,
  bridgeRefreshKey,
  bridgeRequestKey,
  encode,
  LIMITS,
  zBridgeRefresh,
} from '@colonnade/contracts';
import type { Redis } from 'ioredis';
import { fromRedisError } from './redis.ts';

/** Replies first: a master must not be able to ask before it can be answered. */
const LIBRARIES = ['./replies.lua', './bridge-functions.lua'].map((file) =>
  readFileSync(new URL(file, import.meta.url), 'utf8'),
);
const FN_FORGET = 'colonnade_bridge_forget';

/** Puts the functions of the bridge into Redis, which forgets them with a restart. */
export async function loadFunctions(redis: Redis): Promise<void> {
  for (const library of LIBRARIES) await redis.function('LOAD', 'REPLACE', library);
}

/** Removes a consumer of a master's stream if it has nothing pending and was idle for so long. */
export async function forgetConsumer(
  redis: Redis,
  master: string,
  consumer: string,
  minIdleMs: number,
): Promise<boolean> {
  const removed = await redis.fcall(
    FN_FORGET,
    1,
    bridgeRequestKey(master),
    BRIDGE_GROUP,
    consumer,
    minIdleMs,
  );
  return removed === 1;
}

/** What was wrong with a master's stream: see bridge-functions.lua. */
export type StreamFault = {
  master: string;
  kind: 'foreign_type' | 'exhausted' | 'too_long' | 'too_large';
  /** Entries that nobody will answer. */
  dropped: number;
};

/** Clocks may be set back by so much, milliseconds, before a stream's ids count as made up. */
const ID_AHEAD_MS = 60_000;

/**
 * Creates a master's stream and its group if they are missing, and repairs damage that only a handmade command can do.
 */
export async function guardStream(redis: Redis, master: string): Promise<StreamFault | undefined> {
  const args = [BRIDGE_GROUP, LIMITS.bridgeQueueLength, LIMITS.bridgeQueueBytes, ID_AHEAD_MS];
  const answer = await redis.fcall(BRIDGE_FN_GUARD, 1, bridgeRequestKey(master), ...args);
  const [kind, dropped] = answer as [StreamFault['kind'] | 'none', number];
  return kind === 'none' ? undefined : { master, kind, dropped };
}

export type Refresh = { master: string; generation: string; minions: readonly string[] };

/** A stream that nobody writes to any more goes; longer than the age at which a Salt engine drops an entry. */
const KEEP_MS = 86_400_000;

/**
 * Adds an entry to a master's refresh stream. The stream keeps its last entries, read or not: a master without the engine reads
 * none, and must not fill Redis.
 * @returns the entry's id
 * @throws ColonnadeError `redis_unavailable`: nothing is in the stream, or nobody knows
 */
export async function addRefresh(redis: Redis, { master, generation, minions }: Refresh): Promise<string> {
  const key = bridgeRefreshKey(master);
  const data = Buffer.from(encode(zBridgeRefresh, { v: 1, generation, minions: [...minions] }));
  try {
    const id = await redis.xadd(key, 'MAXLEN', '~', LIMITS.refreshEntries, '*', 'data', data);
    await redis.pexpire(key, KEEP_MS);
    return String(id);
  } catch (thrown) {
    throw fromRedisError(thrown);
  }
}
