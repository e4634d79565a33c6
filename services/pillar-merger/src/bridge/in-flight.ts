import { setImmediate as nextTurn } from 'node:timers/promises';
import type { BridgeEntry } from './messages.ts';

/** The entries that this merger holds. At most `limit` are handled at once, and the rest wait in order. */
export type InFlightEntries = {
  /** Adds an entry, ignoring duplicates. A redelivered entry goes to the front of the queue. */
  add(entry: BridgeEntry): void;
  has(master: string, entryId: string): boolean;
  countFreeSlots(): number;
  /** Whether a slot is free and the master is below its share, which leaves room for other masters. */
  hasCapacity(master: string, masterCount: number): boolean;
  /** How long all slots have been occupied, in milliseconds. */
  fullMs(): number;
  /**
   * How many entries may be claimed from other mergers. Up to `limit` are allowed even when all slots are taken,
   * because those entries have waited longest.
   */
  countClaimSlots(): number;
  /**
   * Resolves once a slot is free. After a wait, it delays one more turn of the event loop so that more slots can open
   * up.
   */
  waitForFreeSlot(): Promise<void>;
  /** Resolves when the next entry finishes. */
  waitForNextFinish(): Promise<void>;
  /** The entry ids for each master, used to renew this merger's claims. */
  groupIdsByMaster(): ReadonlyMap<string, readonly string[]>;
  waitUntilIdle(): Promise<void>;
  readonly size: number;
};

/**
 * The fraction of the slots that one master may use when there are several, so that its stuck requests cannot starve
 * the others.
 */
const MAX_MASTER_SHARE = 0.75;

/** @param handle answers one entry; must not throw */
export function createInFlightEntries(
  limit: number,
  handle: (entry: BridgeEntry) => Promise<void>,
): InFlightEntries {
  const entries = new Map<string, BridgeEntry>();
  const counts = new Map<string, number>();
  let fullSinceMs: number | undefined;
  const waiting: BridgeEntry[] = [];
  let activeCount = 0;
  let freed = Promise.withResolvers<void>();

  const start = (entry: BridgeEntry): void => {
    activeCount += 1;
    void handle(entry).finally(() => {
      activeCount -= 1;
      entries.delete(toEntryKey(entry.master, entry.id));
      adjustCount(entry.master, -1);
      const next = waiting.shift();
      if (next !== undefined) start(next);
      freed.resolve();
      freed = Promise.withResolvers<void>();
    });
  };
  const countFreeSlots = (): number => Math.max(0, limit - entries.size);
  const adjustCount = (master: string, delta: number): void => {
    const newCount = (counts.get(master) ?? 0) + delta;
    if (newCount === 0) counts.delete(master);
    else counts.set(master, newCount);
    fullSinceMs = countFreeSlots() > 0 ? undefined : (fullSinceMs ?? performance.now());
  };

  return {
    add(entry) {
      const key = toEntryKey(entry.master, entry.id);
      if (entries.has(key)) return;
      entries.set(key, entry);
      adjustCount(entry.master, 1);
      if (activeCount < limit) start(entry);
      else if (entry.deliveries > 1) waiting.unshift(entry);
      else waiting.push(entry);
    },
    has: (master, entryId) => entries.has(toEntryKey(master, entryId)),
    countFreeSlots,
    hasCapacity(master, masterCount) {
      const share = masterCount > 1 ? Math.max(1, Math.floor(limit * MAX_MASTER_SHARE)) : limit;
      return countFreeSlots() > 0 && (counts.get(master) ?? 0) < share;
    },
    fullMs: () => (fullSinceMs === undefined ? 0 : performance.now() - fullSinceMs),
    countClaimSlots: () => Math.max(0, 2 * limit - entries.size),
    async waitForFreeSlot() {
      while (countFreeSlots() === 0) {
        await freed.promise;
        // KMS responses arrive in groups, so wait one turn of the event loop and refill all the freed slots with a
        // single read.
        await nextTurn();
      }
    },
    waitForNextFinish: () => freed.promise,
    groupIdsByMaster: () => {
      const groups = Map.groupBy(entries.values(), ({ master }) => master);
      return new Map([...groups].map(([master, group]) => [master, group.map(({ id }) => id)]));
    },
    async waitUntilIdle() {
      while (entries.size > 0) await freed.promise;
    },
    get size() {
      return entries.size;
    },
  };
}

/** The key is unambiguous because a master id cannot contain a space. */
function toEntryKey(master: string, entryId: string): string {
  return `${master} ${entryId}`;
}

/** Tracks how long requests wait before a merger reads them. */
export type WaitTimeTracker = {
  recordAge(ageMs: number): void;
  /** The highest age recorded in the last few seconds. */
  oldestMs(): number;
};

const WINDOW_MS = 5000;

/** @param now a monotonic clock, in milliseconds */
export function createWaitTimeTracker(now: () => number = () => performance.now()): WaitTimeTracker {
  let window = { startMs: now(), oldestMs: 0 };
  let previousOldestMs = 0;
  const rollWindow = (): void => {
    const elapsedMs = now() - window.startMs;
    if (elapsedMs < WINDOW_MS) return;
    previousOldestMs = elapsedMs < 2 * WINDOW_MS ? window.oldestMs : 0;
    window = { startMs: now(), oldestMs: 0 };
  };
  return {
    recordAge(ageMs) {
      rollWindow();
      window.oldestMs = Math.max(window.oldestMs, ageMs);
    },
    oldestMs() {
      rollWindow();
      return Math.max(previousOldestMs, window.oldestMs);
    },
  };
}
