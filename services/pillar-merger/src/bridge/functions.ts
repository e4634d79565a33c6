import { readFileSync } from 'node:fs';
import {
  BRIDGE_CONSUMER_GROUP,
  BRIDGE_FN_GUARD,
  bridgeRefreshKey,
  bridgeRequestKey,
  DAY_MS,
  encode,
  LIMITS,
  zBridgeRefresh,
} from '@colonnade/contracts';
import type { Redis } from 'ioredis';
import { fromRedisError } from './redis.ts';

/** The reply library is loaded first, so that a master cannot send a request before it can be answered. */
const LIBRARIES = ['./replies.lua', './bridge-functions.lua'].map((file) =>
  readFileSync(new URL(file, import.meta.url), 'utf8'),
);
const FN_FORGET = 'colonnade_bridge_forget';

/** The library of each of our functions. */
const LIBRARY_BY_FUNCTION: ReadonlyMap<string, string> = new Map(
  LIBRARIES.flatMap((code) =>
    Array.from(
      code.matchAll(/(?<=function_name = ')\w+/gu),
      ([name]) => [name, String(/name=(\w+)/u.exec(code)?.[1])] as const,
    ),
  ),
);

const getField = (flat: readonly unknown[], name: string): unknown => flat[flat.indexOf(name) + 1];

/**
 * Describes the libraries that ours would replace or collide with. One that has our name and any of our functions comes
 * from some release of Colonnade.
 */
export async function findLibraryConflicts(redis: Redis): Promise<string[]> {
  const fix = 'give the bridge a separate Redis, or ask its owner to rename it';
  return ((await redis.function('LIST')) as unknown[][]).flatMap((library) => {
    const name = String(getField(library, 'library_name'));
    const matchingFunctions = (getField(library, 'functions') as unknown[][])
      .map((fields) => String(getField(fields, 'name')).toLowerCase())
      .filter((functionName) => LIBRARY_BY_FUNCTION.has(functionName));
    if ([...LIBRARY_BY_FUNCTION.values()].includes(name))
      return matchingFunctions.length > 0
        ? []
        : `the function library ${name} belongs to another application: ${fix}`;
    return matchingFunctions.map(
      (functionName) => `the library ${name} already has a function ${functionName}: ${fix}`,
    );
  });
}

/** Loads the bridge's functions into Redis, which loses them when it restarts. */
export async function loadFunctions(redis: Redis): Promise<void> {
  for (const library of LIBRARIES) await redis.function('LOAD', 'REPLACE', library);
}

/** Removes a consumer from a master's stream if it has nothing pending and has been idle for `minIdleMs`. */
export async function removeIdleConsumer(
  redis: Redis,
  master: string,
  consumer: string,
  minIdleMs: number,
): Promise<boolean> {
  const removed = await redis.fcall(
    FN_FORGET,
    1,
    bridgeRequestKey(master),
    BRIDGE_CONSUMER_GROUP,
    consumer,
    minIdleMs,
  );
  return removed === 1;
}

/** A problem that was repaired in a master's stream. See bridge-functions.lua. */
export type StreamViolation = {
  master: string;
  kind: 'foreign_type' | 'exhausted' | 'too_long' | 'too_large';
  /** The number of entries that were dropped unanswered. */
  dropped: number;
};

/** Ids further than this in the future count as forged. The margin allows for a clock that was set back. */
const MAX_ID_AHEAD_MS = 60_000;

/** Creates a master's stream and its group if they are missing, and repairs damage caused by direct Redis commands. */
export async function repairStream(redis: Redis, master: string): Promise<StreamViolation | undefined> {
  const args = [BRIDGE_CONSUMER_GROUP, LIMITS.bridgeQueueLength, LIMITS.bridgeQueueBytes, MAX_ID_AHEAD_MS];
  const reply = await redis.fcall(BRIDGE_FN_GUARD, 1, bridgeRequestKey(master), ...args);
  const [kind, dropped] = reply as [StreamViolation['kind'] | 'none', number];
  return kind === 'none' ? undefined : { master, kind, dropped };
}

export type PillarRefreshRequest = { master: string; generation: string; minions: readonly string[] };

/** An unused refresh stream expires after this long. The Salt engine would drop entries that old anyway. */
const REFRESH_STREAM_TTL_MS = DAY_MS;

/**
 * Adds an entry to a master's refresh stream. Only the latest entries are kept, whether or not they were read, because
 * a master without the engine never reads them and they would fill up Redis.
 * @returns the entry's id
 * @throws ColonnadeError `redis_unavailable`, in which case the entry may or may not have been added
 */
export async function addRefresh(
  redis: Redis,
  { master, generation, minions }: PillarRefreshRequest,
): Promise<string> {
  const key = bridgeRefreshKey(master);
  const data = Buffer.from(encode(zBridgeRefresh, { v: 1, generation, minions: [...minions] }));
  try {
    const id = await redis.xadd(key, 'MAXLEN', '~', LIMITS.refreshEntries, '*', 'data', data);
    await redis.pexpire(key, REFRESH_STREAM_TTL_MS);
    return String(id);
  } catch (error) {
    throw fromRedisError(error);
  }
}
