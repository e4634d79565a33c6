// A refresh makes a minion reload its grains. If one of them is different each time, and the pillar depends on it, each
// refresh would cause the next.
import { type CloudEvent, cloudEventType, LIMITS } from '@colonnade/contracts';
import { computeBackoffMs } from '@colonnade/service-kit/backoff';
import { z } from 'zod';

const RECEIVED = cloudEventType('minion.inventory-received');
const UPDATED = cloudEventType('minion.updated');
const zSaltInventory = z.object({ facts: z.object({ agent_type: z.literal('salt') }) });

/** The store treats a delay of more than an hour as a wrong clock. */
const BACKOFF = { firstMs: 60_000, factor: 4, maxMs: 55 * 60_000 };
/** A minion starts afresh if its inventory leaves its pillar alone for this long after its last generation was due. */
const QUIET_MS = 10 * 60_000;
/** A loop that has ended is remembered this long, so that the minion's next request doesn't restart it at full speed. */
const REMEMBER_MS = 24 * 3_600_000;

type Streak = {
  count: number;
  clock: CloudEvent['clock'];
  /** Undefined if the last change got no generation. */
  dueMs: number | undefined;
  endMs: number;
  /** True if nothing has changed during the longest delay. A change right after it then comes from our refresh. */
  isSettled: boolean;
};

/**
 * Returns a function that takes every event in order, and says how long its generation must wait. Only the changes that
 * a minion's own inventory causes ever wait. Undefined means no generation at all, which ends a loop.
 */
export function createInventoryBrake(nowMs: () => number = () => performance.now()) {
  const streaks = new Map<CloudEvent['subject'], Streak>();
  let lastInventory: Pick<CloudEvent, 'subject' | 'clock'> | undefined;
  let sweptAtMs = nowMs();

  function findStreak(subject: CloudEvent['subject'], atMs: number): Streak | undefined {
    const hasEnded = ({ endMs }: Streak) => atMs > endMs;
    if (atMs - sweptAtMs > QUIET_MS) {
      sweptAtMs = atMs;
      for (const [key, streak] of streaks) if (hasEnded(streak)) streaks.delete(key);
    }
    const streak = streaks.get(subject);
    return streak === undefined || hasEnded(streak) ? undefined : streak;
  }

  return ({
    type,
    subject,
    clock,
    data,
  }: Pick<CloudEvent, 'type' | 'subject' | 'clock' | 'data'>): number | undefined => {
    if (type === RECEIVED && zSaltInventory.safeParse(data).success) lastInventory = { subject, clock };
    if (type !== UPDATED || lastInventory?.clock !== clock || lastInventory?.subject !== subject) return 0;
    const atMs = nowMs();
    const streak = findStreak(subject, atMs);
    // One write can have two events.
    const next = streak !== undefined && streak.clock === clock ? streak : extendStreak(streak, clock, atMs);
    streaks.set(subject, next);
    return next.dueMs === undefined ? undefined : Math.max(0, next.dueMs - atMs);
  };
}

function extendStreak(streak: Streak | undefined, clock: Streak['clock'], atMs: number): Streak {
  // Changes during a delay share its generation.
  if (streak?.dueMs !== undefined && streak.dueMs > atMs) return { ...streak, clock, isSettled: false };
  if (streak?.isSettled)
    return { ...streak, clock, dueMs: undefined, endMs: atMs + REMEMBER_MS, isSettled: false };
  const count = (streak?.count ?? 0) + 1;
  const excess = count - LIMITS.promptInventoryChanges;
  const delayMs = excess > 0 ? computeBackoffMs(excess, BACKOFF) : 0;
  const dueMs = atMs + delayMs;
  return { count, clock, dueMs, endMs: dueMs + QUIET_MS, isSettled: delayMs === BACKOFF.maxMs };
}
