import { BRIDGE_MASTERS_KEY, bridgeRequestKey } from '@colonnade/contracts';
import type { Redis } from 'ioredis';
import type { Refusal } from '../audit-records.ts';
import { guardStream, type StreamFault } from './functions.ts';

export type Streams = {
  readonly masters: readonly string[];
  /**
   * Sets the list to the estate's masters plus those that Redis remembers, so that a deleted master gets
   * `unknown_master` for a while. It also creates each master's stream and consumer group. The group starts at the
   * first entry, so that earlier requests are not lost.
   * @param masters undefined if the estate cannot be read, in which case all known masters are kept
   */
  update(redis: Redis, masters: readonly string[] | undefined): Promise<void>;
  /** Creates missing streams and groups, and repairs damaged ones. */
  guard(redis: Redis): Promise<void>;
};

/** A deleted master's stream is still read for at least this long, and after that until it is empty. */
const GONE_KEEP_MS = 10 * 60_000;

/** @param onFault called only on the merger that repaired the stream */
export function createStreams(
  onFault: (fault: StreamFault) => void,
  goneKeepMs: number = GONE_KEEP_MS,
): Streams {
  let known: readonly string[] = [];
  /** The time at which each master's deletion was noticed. */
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
 * Creates a function that audits a master for bypassing the bridge's function. It writes one record immediately, and
 * then one a minute with a total while the problem lasts. Entries dropped after the last record appear only in the log
 * and the metrics.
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
    const reason = `the request stream exceeded its limits (${kind}); entries dropped: ${known.dropped}`;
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
