import type { Telemetry } from '../telemetry.ts';

/** An offer lasts this long. Standbys repeat theirs twice a second. */
const OFFER_TTL_MS = 5000;
/** How long a standby is not asked again for a hook that it did not accept. */
const DECLINE_COOLDOWN_MS = 5000;

type Load = { slots: number; used: number };
export type Standby = Load & {
  address: string;
  host: string;
  offeredMs: number;
  /** When each hook was last declined, by name. */
  declinedMs: Map<string, number>;
};
/** Without a standby, the slot is the leader's own. Disposing of it frees it. */
export type RunnerSlot = Disposable & { standby: Standby | undefined };

export type SlotPool = {
  recordOffer(address: string, offer: { host: string; slots: number }): void;
  total(): number;
  /**
   * Waits for a slot on the least busy runner. A standby wins a tie, because the leader has other work.
   * @param hook undefined if only the leader may run it
   */
  acquire(hook: string | undefined): Promise<RunnerSlot>;
};

/** Counts the hooks on each runner. Only the leader hands them out, so it doesn't have to ask who is busy. */
export function createSlotPool(ownSlots: number, telemetry: Pick<Telemetry, 'standbyOffered'>): SlotPool {
  const leaderLoad: Load = { slots: ownSlots, used: 0 };
  const standbys = new Map<string, Standby>();
  let change = Promise.withResolvers<void>();
  const notifyChange = (): void => {
    change.resolve();
    change = Promise.withResolvers();
  };
  const isWithin = (ms: number, sinceMs = Number.NEGATIVE_INFINITY) => performance.now() - sinceMs < ms;
  const listOfferingStandbys = (): Standby[] => {
    for (const { address, offeredMs, used } of standbys.values())
      if (used === 0 && !isWithin(OFFER_TTL_MS, offeredMs)) standbys.delete(address);
    return [...standbys.values()].filter(({ offeredMs }) => isWithin(OFFER_TTL_MS, offeredMs));
  };
  const tryAcquire = (hook: string | undefined): RunnerSlot | undefined => {
    const candidates = listOfferingStandbys().filter(
      ({ declinedMs }) => hook && !isWithin(DECLINE_COOLDOWN_MS, declinedMs.get(hook)),
    );
    const free = [...candidates, leaderLoad].filter(({ used, slots }) => used < slots);
    const [load] = free.sort((a, b) => a.used / a.slots - b.used / b.slots);
    if (load === undefined) return undefined;
    load.used += 1;
    return {
      standby: candidates.find((standby) => standby === load),
      [Symbol.dispose]() {
        load.used -= 1;
        notifyChange();
      },
    };
  };
  return {
    recordOffer(address, { host, slots }) {
      if (!standbys.has(address) && slots > 0) telemetry.standbyOffered(host, slots);
      const standby = standbys.get(address) ?? { address, host, used: 0, declinedMs: new Map() };
      standbys.set(address, Object.assign(standby, { slots, offeredMs: performance.now() }));
      notifyChange();
    },
    total() {
      const offers = new Set(listOfferingStandbys());
      // A hook on a silent standby still counts as running, and must not take the place of one that can run.
      const getCapacity = (standby: Standby) =>
        Math.max(standby.used, offers.has(standby) ? standby.slots : 0);
      return [...standbys.values()].reduce((sum, standby) => sum + getCapacity(standby), ownSlots);
    },
    async acquire(hook) {
      for (; ; await change.promise) {
        const slot = tryAcquire(hook);
        if (slot !== undefined) return slot;
      }
    },
  };
}
