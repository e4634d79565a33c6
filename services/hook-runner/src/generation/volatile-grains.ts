// A refresh makes a minion reload its grains. If one of them is different each time, and the pillar depends on it, each
// refresh would cause the next. A grain's first changes do need a refresh, because a request such as `state.apply`
// doesn't replace the pillar in the minion's memory.
import { isDeepStrictEqual } from 'node:util';
import { type CloudEvent, cloudEventType, LIMITS } from '@colonnade/contracts';
import { z } from 'zod';

const RECEIVED = cloudEventType('minion.inventory-received');
const UPDATED = cloudEventType('minion.updated');
/** An inventory with other properties comes from another program. */
const zSaltInventory = z.object({
  facts: z.looseObject({
    agent_type: z.literal('salt'),
    properties: z.strictObject({ grains: z.record(z.string(), z.unknown()) }),
  }),
});

/** Changes are in a row if they are at most this far apart. */
const STREAK_MS = 10 * 60_000;
/** A grain stays volatile this long after a change, so that the minion's next request doesn't restart the loop. */
const VOLATILE_MS = 3_600_000;

type EstateEvent = Pick<CloudEvent, 'type' | 'subject' | 'clock' | 'data'>;
type Grains = Record<string, unknown>;
/** The last inventory that changed a minion's pillar. A streak omits the first such inventory, which is the baseline. */
type LastChange = {
  grains: Grains;
  clock: CloudEvent['clock'];
  streaks: Map<string, { count: number; endMs: number }>;
  isVolatile: boolean;
  endMs: number;
};

/** Returns a function that takes every event in order, and says whether only grains that keep changing caused it. */
export function createVolatileGrainDetector(nowMs: () => number = () => performance.now()) {
  const changes = new Map<CloudEvent['subject'], LastChange>();
  let inventory: EstateEvent | undefined;
  let sweptAtMs = nowMs();

  function findLastChange(subject: CloudEvent['subject'], atMs: number): LastChange | undefined {
    if (atMs - sweptAtMs > STREAK_MS) {
      sweptAtMs = atMs;
      for (const [key, { endMs }] of changes) if (atMs > endMs) changes.delete(key);
    }
    const change = changes.get(subject);
    return change !== undefined && atMs <= change.endMs ? change : undefined;
  }

  return (event: EstateEvent): boolean => {
    const { type, subject, clock } = event;
    if (type === RECEIVED) inventory = event;
    if (type !== UPDATED || inventory?.clock !== clock || inventory?.subject !== subject) return false;
    const facts = zSaltInventory.safeParse(inventory?.data).data?.facts;
    if (facts === undefined) return false;
    const atMs = nowMs();
    const previous = findLastChange(subject, atMs);
    // One write can have two events.
    if (previous !== undefined && previous.clock === clock) return previous.isVolatile;
    const { properties, ...fields } = facts;
    const grains = { ...fields, ...properties.grains };
    const current = { grains, clock, ...extendStreaks(previous, grains, atMs) };
    changes.set(subject, current);
    return current.isVolatile;
  };
}

function extendStreaks(previous: LastChange | undefined, grains: Grains, atMs: number) {
  const streaks = new Map([...(previous?.streaks ?? [])].filter(([, { endMs }]) => atMs <= endMs));
  const changed = listChangedGrains(previous?.grains ?? grains, grains);
  let isVolatile = changed.length > 0;
  for (const name of changed) {
    const count = (streaks.get(name)?.count ?? 0) + 1;
    const isAtLimit = count >= LIMITS.promptInventoryChanges;
    streaks.set(name, { count, endMs: atMs + (isAtLimit ? VOLATILE_MS : STREAK_MS) });
    isVolatile &&= isAtLimit;
  }
  const endMs = [...streaks.values()].reduce((ms, streak) => Math.max(ms, streak.endMs), atMs + STREAK_MS);
  return { streaks, isVolatile, endMs };
}

function listChangedGrains(previous: Grains, current: Grains): string[] {
  return Object.keys({ ...previous, ...current }).filter(
    (name) => !isDeepStrictEqual(previous[name], current[name]),
  );
}
