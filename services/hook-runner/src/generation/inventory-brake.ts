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

type Streak = { count: number; clock: CloudEvent['clock']; dueMs: number };

/**
 * Returns a function that takes every event in order, and says how long its generation must wait. Only the changes that
 * a minion's own inventory causes ever wait.
 */
export function createInventoryBrake(nowMs: () => number = () => performance.now()) {
  const streaks = new Map<CloudEvent['subject'], Streak>();
  let lastInventory: Pick<CloudEvent, 'subject' | 'clock'> | undefined;
  let sweptAtMs = nowMs();

  function findStreak(subject: CloudEvent['subject'], atMs: number): Streak | undefined {
    const hasEnded = ({ dueMs }: Streak) => atMs - dueMs > QUIET_MS;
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
  }: Pick<CloudEvent, 'type' | 'subject' | 'clock' | 'data'>): number => {
    if (type === RECEIVED && zSaltInventory.safeParse(data).success) lastInventory = { subject, clock };
    if (type !== UPDATED || lastInventory?.clock !== clock || lastInventory?.subject !== subject) return 0;
    const atMs = nowMs();
    const streak = findStreak(subject, atMs);
    // One write can have two events, and changes during a delay share its generation.
    if (streak !== undefined && (streak.clock === clock || streak.dueMs > atMs))
      return Math.max(0, streak.dueMs - atMs);
    const count = (streak?.count ?? 0) + 1;
    const excess = count - LIMITS.promptInventoryChanges;
    const delayMs = excess > 0 ? computeBackoffMs(excess, BACKOFF) : 0;
    streaks.set(subject, { count, clock, dueMs: atMs + delayMs });
    return delayMs;
  };
}
