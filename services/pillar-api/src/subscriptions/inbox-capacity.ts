import type { Inbox } from '@colonnade/bus';
import { LIMITS } from '@colonnade/contracts';

export type InboxUsage = Awaited<ReturnType<Inbox['readUsage']>>;

type InboxCapacity = {
  /**
   * Returns a number of events that certainly fit. It is exact if it is less than `needed`, but not 0.
   * @throws Error if the inbox was replaced
   */
  countFree(needed: number): Promise<number>;
  recordAdded(events: readonly { payload: string }[]): void;
  /** The milliseconds until `countFree` may find more room. */
  getRecheckInMs(): number;
};

/** Allows for the subject and headers of a stored event. */
const OVERHEAD_BYTES = 1024;

/** A full inbox is checked less and less often, so the delay that this adds is a fifth of the time that it was full. */
const RECHECK = { firstMs: 100, growth: 1.2, maxMs: 5000 };

/** Only untried events take slots, until the inbox has no room for more failed ones. */
export function countFreeSlots(usage: InboxUsage, inboxEvents: number): number {
  const { events, untried, dead, bytes } = usage;
  if (bytes >= LIMITS.inboxBytes || events - untried + dead >= getMaxFailed(inboxEvents)) return 0;
  return Math.max(0, inboxEvents - untried);
}

const getMaxFailed = (inboxEvents: number): number => inboxEvents * LIMITS.failedPerInboxEvent;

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
  let recheck = { afterMs: 0, atMs: 0 };
  const getRecheckInMs = (): number => Math.max(0, Math.ceil(recheck.atMs - performance.now()));
  return {
    getRecheckInMs,
    async countFree(needed) {
      if (getRecheckInMs() > 0) return 0;
      // Any of the events may have failed since the last check.
      const mayBeFull = usage.events + usage.dead >= getMaxFailed(inboxEvents);
      if (mayBeFull || countFreeSlots(usage, inboxEvents) < needed)
        usage = await rereadInboxUsage(inbox, initialUsage);
      const freeSlots = countFreeSlots(usage, inboxEvents);
      const { firstMs, growth, maxMs } = RECHECK;
      const afterMs = freeSlots > 0 ? 0 : Math.min(maxMs, Math.max(firstMs, recheck.afterMs * growth));
      recheck = { afterMs, atMs: performance.now() + afterMs };
      return freeSlots;
    },
    recordAdded(events) {
      usage.events += events.length;
      usage.untried += events.length;
      for (const { payload } of events) usage.bytes += Buffer.byteLength(payload) + OVERHEAD_BYTES;
    },
  };
}
