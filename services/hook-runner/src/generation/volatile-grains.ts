// A refresh makes a minion reload its grains. If one of them is different each time, and the pillar depends on it, each
// refresh would cause the next. The first changes do need a refresh, because a request such as `state.apply` doesn't
// replace the pillar in the minion's memory.
import {
  type CloudEvent,
  cloudEventType,
  MAX_GRAIN_REFRESHES,
  VOLATILE_GRAIN_MS,
} from '@colonnade/contracts';
import { z } from 'zod';

const RECEIVED = cloudEventType('minion.inventory-received');
const UPDATED = cloudEventType('minion.updated');
const zSaltInventory = z.object({ facts: z.object({ agent_type: z.literal('salt') }) });
const zMemberships = z.object({ collections: z.array(z.string()) });

/** Changes are in a row if they are at most this far apart. */
const STREAK_MS = 10 * 60_000;

type Streak = { count: number; clock: CloudEvent['clock']; endMs: number };

/** Returns a function that takes every event in order, and says whether grains that keep changing caused it. */
export function createVolatileGrainDetector(nowMs: () => number = () => performance.now()) {
  const streaks = new Map<string, Streak>();
  const memberships = new Map<CloudEvent['subject'], { collections: string; endMs: number }>();
  let lastInventory: Pick<CloudEvent, 'subject' | 'clock'> | undefined;
  let sweptAtMs = nowMs();

  function findStreak(key: string, atMs: number): Streak | undefined {
    if (atMs - sweptAtMs > STREAK_MS) {
      sweptAtMs = atMs;
      for (const [other, { endMs }] of streaks) if (atMs > endMs) streaks.delete(other);
      for (const [subject, { endMs }] of memberships) if (atMs > endMs) memberships.delete(subject);
    }
    const streak = streaks.get(key);
    return streak !== undefined && atMs <= streak.endMs ? streak : undefined;
  }

  return (event: Pick<CloudEvent, 'type' | 'subject' | 'clock' | 'data'>): boolean => {
    const { type, subject, clock, data } = event;
    if (type === RECEIVED && zSaltInventory.safeParse(data).success) lastInventory = { subject, clock };
    if (type !== UPDATED || lastInventory?.clock !== clock || lastInventory?.subject !== subject)
      return false;
    const atMs = nowMs();
    // Events have no grains, so a change is known by the two sets of collections that it moves between.
    const collections = String(zMemberships.safeParse(data).data?.collections);
    const previous = memberships.get(subject)?.collections ?? collections;
    memberships.set(subject, { collections, endMs: atMs + VOLATILE_GRAIN_MS });
    const key = JSON.stringify([subject, ...[previous, collections].sort()]);
    const streak = findStreak(key, atMs);
    // One write can have two events.
    const count = (streak?.count ?? 0) + (streak?.clock === clock ? 0 : 1);
    const isVolatile = count > MAX_GRAIN_REFRESHES;
    streaks.set(key, { count, clock, endMs: atMs + (isVolatile ? VOLATILE_GRAIN_MS : STREAK_MS) });
    return isVolatile;
  };
}
