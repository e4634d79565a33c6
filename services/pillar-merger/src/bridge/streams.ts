import { BRIDGE_MASTERS_KEY, bridgeRequestKey } from '@colonnade/contracts';
import type { Redis } from 'ioredis';
import type { Refusal } from '../audit-records.ts';
import { guardStream, type StreamFault } from './functions.ts';

/** The masters whose streams are read. */
export type Streams = {
  readonly masters: readonly string[];
  /**
   * Takes the masters of the estate, and those that Redis knows from before: a removed master still gets its
   * `unknown_master`, for a while. Makes every stream and its group, from the first entry on: what was added before the
   * group is not lost.
   * @param masters undefined when the estate cannot be read: then none is left out, though Redis may have forgotten it
   */
  update(redis: Redis, masters: readonly string[] | undefined): Promise<void>;
  /** Makes streams and groups that are missing, and puts right what is wrong with one. */
  guard(redis: Redis): Promise<void>;
};

/** A removed master's stream is read for so long, milliseconds, and then until it is empty. */
const GONE_KEEP_MS = 10 * 60_000;

/** @param onFault told what was wrong with a stream, by the one merger that put it right */
export function createStreams(
  onFault: (fault: StreamFault) => void,
  goneKeepMs: number = GONE_KEEP_MS,
): Streams {
  let known: readonly string[] = [];
  /** Removed masters, and when this was seen. */
  const goneSinceMs = new Map<string, number>();
  const guardOne = async (redis: Redis, master: string): Promise<void> => {
    const fault = await guardStream(redis, master);
    if (fault !== undefined) onFault(fault);
  };
  const guard = async (redis: Redis): Promise<void> => {
    await Promise.all(known.map((master) => guardOne(redis, master)));
  };
  /**
   * Removes deleted masters from Redis once `goneKeepMs` has passed and their stream is empty. Returns the deleted
   * masters that must still be read.
   */
  const dropGone = async (redis: Redis, masters: readonly string[], before: readonly string[]) => {
    const isThere = new Set(masters);
    const gone = before.filter((master) => !isThere.has(master));
    for (const master of goneSinceMs.keys()) if (!gone.includes(master)) goneSinceMs.delete(master);
    for (const master of gone) {
      const sinceMs = goneSinceMs.get(master) ?? performance.now();
      goneSinceMs.set(master, sinceMs);
      if (performance.now() - sinceMs < goneKeepMs || (await redis.xlen(bridgeRequestKey(master))) > 0)
        continue;
      await redis.hdel(BRIDGE_MASTERS_KEY, master);
      goneSinceMs.delete(master);
    }
    return gone.filter((master) => goneSinceMs.has(master));
  };
  return {
    get masters() {
      return known;
    },
    async update(redis, masters) {
      const before = await redis.hkeys(BRIDGE_MASTERS_KEY);
      const kept = masters === undefined ? [...before, ...known] : await dropGone(redis, masters, before);
      known = [...new Set([...(masters ?? []), ...kept])].sort();
      if (masters !== undefined && masters.length > 0) {
        await redis.hset(BRIDGE_MASTERS_KEY, Object.fromEntries(masters.map((master) => [master, '1'])));
      }
      await guard(redis);
    },
    guard,
  };
}

const RECORD_EVERY_MS = 60_000;

/**
 * Puts on record that a master writes past the bridge's function: one record at once, and one a minute with the sum
 * while it goes on. What was dropped after the last record is in the log and in the metrics.
 */
export function createStreamFaultRecorder(
  recordRefusal: (refusal: Refusal) => Promise<void>,
  onFault: (thrown: unknown) => void,
  now: () => number = () => performance.now(),
): (fault: StreamFault) => void {
  const last = new Map<string, { atMs: number; dropped: number }>();
  return ({ master, kind, dropped }) => {
    const known = last.get(master) ?? { atMs: Number.NEGATIVE_INFINITY, dropped: 0 };
    known.dropped += dropped;
    last.set(master, known);
    if (now() - known.atMs < RECORD_EVERY_MS) return;
    const reason = `the request stream was written to past its limits (${kind}); entries dropped: ${known.dropped}`;
    Object.assign(known, { atMs: now(), dropped: 0 });
    const refusal = {
      code: 'overloaded',
      reason,
      master,
      minionId: undefined,
      pillarenv: undefined,
    } as const;
    recordRefusal(refusal).catch(onFault);
  };
}
