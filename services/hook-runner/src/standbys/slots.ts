import type { Telemetry } from '../telemetry.ts';

/** An offer lasts this long. Standbys repeat theirs twice a second. */
const OFFER_MS = 5000;
/** How long a standby is not asked again for a hook that it did not accept. */
const DECLINED_MS = 5000;

type Load = { slots: number; used: number };
export type Standby = Load & {
  address: string;
  host: string;
  offeredMs: number;
  /** When each hook was last declined, by name. */
  declinedMs: Map<string, number>;
};
/** Without a standby, the slot is the leader's own. Disposing of it frees it. */
export type Slot = Disposable & { standby: Standby | undefined };

export type Slots = {
  noteOffer(address: string, offer: { host: string; slots: number }): void;
  total(): number;
  /**
   * Waits for a slot on the least busy runner. A standby wins a tie, because the leader has other work.
   * @param hook undefined if only the leader may run it
   */
  take(hook: string | undefined): Promise<Slot>;
};

/** Counts the hooks on each runner. Only the leader hands them out, so it doesn't have to ask who is busy. */
export function createSlots(ownSlots: number, telemetry: Pick<Telemetry, 'standbyOffers'>): Slots {
  const own: Load = { slots: ownSlots, used: 0 };
  const standbys = new Map<string, Standby>();
  let change = Promise.withResolvers<void>();
  const noteChange = (): void => {
    change.resolve();
    change = Promise.withResolvers();
  };
  const isWithin = (ms: number, sinceMs = Number.NEGATIVE_INFINITY) => performance.now() - sinceMs < ms;
  const offering = (): Standby[] => {
    for (const { address, offeredMs, used } of standbys.values())
      if (used === 0 && !isWithin(OFFER_MS, offeredMs)) standbys.delete(address);
    return [...standbys.values()].filter(({ offeredMs }) => isWithin(OFFER_MS, offeredMs));
  };
  const takeFree = (hook: string | undefined): Slot | undefined => {
    const willing = offering().filter(
      ({ declinedMs }) => hook && !isWithin(DECLINED_MS, declinedMs.get(hook)),
    );
    const free = [...willing, own].filter(({ used, slots }) => used < slots);
    const [load] = free.sort((a, b) => a.used / a.slots - b.used / b.slots);
    if (load === undefined) return undefined;
    load.used += 1;
    return {
      standby: willing.find((one) => one === load),
      [Symbol.dispose]() {
        load.used -= 1;
        noteChange();
      },
    };
  };
  return {
    noteOffer(address, { host, slots }) {
      if (!standbys.has(address) && slots > 0) telemetry.standbyOffers(host, slots);
      const known = standbys.get(address) ?? { address, host, used: 0, declinedMs: new Map() };
      standbys.set(address, Object.assign(known, { slots, offeredMs: performance.now() }));
      noteChange();
    },
    total() {
      const offers = new Set(offering());
      // A hook on a silent standby still counts as running, and must not take the place of one that can run.
      const sizeOf = (one: Standby) => Math.max(one.used, offers.has(one) ? one.slots : 0);
      return [...standbys.values()].reduce((sum, one) => sum + sizeOf(one), ownSlots);
    },
    async take(hook) {
      for (; ; await change.promise) {
        const slot = takeFree(hook);
        if (slot !== undefined) return slot;
      }
    },
  };
}
