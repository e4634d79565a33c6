import type { Inbox } from '@colonnade/bus';
import { LIMITS } from '@colonnade/contracts';

export type InboxUsage = Awaited<ReturnType<Inbox['readUsage']>>;

type InboxCapacity = {
  /**
   * Returns a number of events that certainly fit. It is exact if it is less than `needed`.
   * @throws Error if the inbox was replaced
   */
  countFree(needed: number): Promise<number>;
  recordAdded(events: readonly { payload: string }[]): void;
};

/** Allows for the subject and headers of a stored event. */
const OVERHEAD_BYTES = 1024;

export function countFreeSlots({ events, dead, bytes }: InboxUsage, inboxEvents: number): number {
  return bytes >= LIMITS.inboxBytes ? 0 : Math.max(0, inboxEvents - events - dead);
}

/** @throws Error if the inbox was replaced since `before` */
export async function rereadInboxUsage(inbox: Inbox, before: InboxUsage): Promise<InboxUsage> {
  const usage = await inbox.readUsage();
  if (usage.incarnation !== before.incarnation) throw new Error('the inbox was lost');
  return usage;
}

/** Only its feed fills an inbox, so the feed can keep count, and ask the exchange only when room seems short. */
export function trackInboxCapacity(
  inbox: Inbox,
  initialUsage: InboxUsage,
  inboxEvents: number,
): InboxCapacity {
  let usage = { ...initialUsage };
  return {
    async countFree(needed) {
      if (countFreeSlots(usage, inboxEvents) < needed) usage = await rereadInboxUsage(inbox, initialUsage);
      return countFreeSlots(usage, inboxEvents);
    },
    recordAdded(events) {
      usage.events += events.length;
      for (const { payload } of events) usage.bytes += Buffer.byteLength(payload) + OVERHEAD_BYTES;
    },
  };
}
