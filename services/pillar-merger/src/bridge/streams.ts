import { BRIDGE_MASTERS_KEY, bridgeRequestKey } from '@colonnade/contracts';
import type { Redis } from 'ioredis';
import type { MergeRefusal } from '../audit-records.ts';
import { repairStream, type StreamViolation } from './functions.ts';

export type RequestStreamRegistry = {
  readonly masters: readonly string[];
  /**
   * Sets the list to the estate's masters plus those that Redis remembers, so that a deleted master gets
   * `unknown_master` for a while. It also creates each master's stream and consumer group. The group starts at the
   * first entry, so that earlier requests are not lost.
   * @param masters undefined if the estate cannot be read, in which case all known masters are kept
   */
  update(redis: Redis, masters: readonly string[] | undefined): Promise<void>;
  /** Creates missing streams and groups, and repairs damaged ones. */
  repair(redis: Redis): Promise<void>;
};

/** A deleted master's stream is still read for at least this long, and after that until it is empty. */
const DELETED_RETENTION_MS = 10 * 60_000;

/** @param onViolation called only on the merger that repaired the stream */
export function createRequestStreamRegistry(
  onViolation: (violation: StreamViolation) => void,
  deletedRetentionMs: number = DELETED_RETENTION_MS,
): RequestStreamRegistry {
  let knownMasters: readonly string[] = [];
  /** The time at which each master's deletion was noticed. */
  const deletedSinceMs = new Map<string, number>();
  const repairMasterStream = async (redis: Redis, master: string): Promise<void> => {
    const violation = await repairStream(redis, master);
    if (violation !== undefined) onViolation(violation);
  };
  const repair = async (redis: Redis): Promise<void> => {
    await Promise.all(knownMasters.map((master) => repairMasterStream(redis, master)));
  };
  /**
   * Removes deleted masters from Redis once `deletedRetentionMs` has passed and their stream is empty. Returns the
   * deleted masters that must still be read.
   */
  const pruneDeletedMasters = async (
    redis: Redis,
    masters: readonly string[],
    previousMasters: readonly string[],
  ) => {
    const currentMasters = new Set(masters);
    const deletedMasters = previousMasters.filter((master) => !currentMasters.has(master));
    for (const master of deletedSinceMs.keys())
      if (!deletedMasters.includes(master)) deletedSinceMs.delete(master);
    for (const master of deletedMasters) {
      const sinceMs = deletedSinceMs.get(master) ?? performance.now();
      deletedSinceMs.set(master, sinceMs);
      if (
        performance.now() - sinceMs < deletedRetentionMs ||
        (await redis.xlen(bridgeRequestKey(master))) > 0
      )
        continue;
      await redis.hdel(BRIDGE_MASTERS_KEY, master);
      deletedSinceMs.delete(master);
    }
    return deletedMasters.filter((master) => deletedSinceMs.has(master));
  };
  return {
    get masters() {
      return knownMasters;
    },
    async update(redis, masters) {
      const previousMasters = await redis.hkeys(BRIDGE_MASTERS_KEY);
      const retainedMasters =
        masters === undefined
          ? [...previousMasters, ...knownMasters]
          : await pruneDeletedMasters(redis, masters, previousMasters);
      knownMasters = [...new Set([...(masters ?? []), ...retainedMasters])].sort();
      if (masters !== undefined && masters.length > 0) {
        await redis.hset(BRIDGE_MASTERS_KEY, Object.fromEntries(masters.map((master) => [master, '1'])));
      }
      await repair(redis);
    },
    repair,
  };
}

const RECORD_INTERVAL_MS = 60_000;

/**
 * Creates a function that audits a master for bypassing the bridge's function. It writes one record immediately, and
 * then one a minute with a total while the problem lasts. Entries dropped after the last record appear only in the log
 * and the metrics.
 */
export function createStreamViolationRecorder(
  recordRefusal: (refusal: MergeRefusal) => Promise<void>,
  onError: (error: unknown) => void,
  now: () => number = () => performance.now(),
): (violation: StreamViolation) => void {
  const stateByMaster = new Map<string, { atMs: number; dropped: number }>();
  return ({ master, kind, dropped }) => {
    const state = stateByMaster.get(master) ?? { atMs: Number.NEGATIVE_INFINITY, dropped: 0 };
    state.dropped += dropped;
    stateByMaster.set(master, state);
    if (now() - state.atMs < RECORD_INTERVAL_MS) return;
    const reason = `the request stream exceeded its limits (${kind}); entries dropped: ${state.dropped}`;
    Object.assign(state, { atMs: now(), dropped: 0 });
    const refusal = {
      code: 'overloaded',
      reason,
      master,
      minionId: undefined,
      pillarenv: undefined,
    } as const;
    recordRefusal(refusal).catch(onError);
  };
}
