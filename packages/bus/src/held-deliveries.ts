import type { Delivery } from './pull.ts';

/** The messages that a handler keeps in memory until earlier ones arrive. */
export type HeldDeliveries = {
  isEmpty(): boolean;
  /**
   * Empties the set into a new batch, in stream order.
   * @returns the batch, and the held messages that it has made obsolete
   */
  mergeInto(fresh: readonly Delivery[]): { batch: Delivery[]; obsolete: Delivery[] };
  /**
   * Holds as many of these messages as fit, earliest first.
   * @param hasProgressed whether any message of their batch was done
   * @returns the messages to return to the server
   */
  keep(deliveries: readonly Delivery[], hasProgressed: boolean): readonly Delivery[];
};

export const MAX_HELD_BYTES = 16 * 1024 * 1024;

/**
 * @param maxWaitMs how long to hold messages without progress. After that, they must come from the server again, because
 * the stream may have lost them
 */
export function createHeldDeliveries(maxWaitMs: number): HeldDeliveries {
  let held: readonly Delivery[] = [];
  let waitingSinceMs: number | undefined;
  return {
    isEmpty: () => held.length === 0,
    mergeInto(fresh) {
      const wasHeld = new Set(held);
      // The sort is stable, so a redelivery comes before its held copy.
      const all = [...fresh, ...held].sort((a, b) => a.seq - b.seq);
      held = [];
      const batch: Delivery[] = [];
      const obsolete: Delivery[] = [];
      let newestNs = 0n;
      for (const delivery of all) {
        if (!wasHeld.has(delivery)) {
          if (delivery.storedAtNs > newestNs) newestNs = delivery.storedAtNs;
          batch.push(delivery);
          continue;
        }
        // If a message with a lower number is newer, the stream has lost this one and is reusing its numbers.
        const isObsolete = delivery.seq === batch.at(-1)?.seq || delivery.storedAtNs < newestNs;
        (isObsolete ? obsolete : batch).push(delivery);
      }
      return { batch, obsolete };
    },
    keep(deliveries, hasProgressed) {
      if (hasProgressed || waitingSinceMs === undefined) waitingSinceMs = performance.now();
      const isOverdue = performance.now() - waitingSinceMs > maxWaitMs;
      held = isOverdue ? [] : takeFitting(deliveries);
      if (held.length === 0) waitingSinceMs = undefined;
      return deliveries.slice(held.length);
    },
  };
}

function takeFitting(deliveries: readonly Delivery[]): readonly Delivery[] {
  let bytes = 0;
  for (const [index, { payload }] of deliveries.entries()) {
    bytes += payload.length;
    if (bytes > MAX_HELD_BYTES) return deliveries.slice(0, index);
  }
  return deliveries;
}
