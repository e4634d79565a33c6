import { isDeepStrictEqual } from 'node:util';
import { DAY_MS } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { InboxIdentity } from '@colonnade/health';
import { readClockAndChangedKeys } from '../estate/read-snapshot.ts';
import { readMark, type StoreMark, swapMark } from '../installation/store-mark.ts';

/**
 * Returns the services whose inbox is not the one that the store remembers, as when the exchange has lost its data.
 * After a day, the store remembers the new inbox instead.
 */
export async function findReplacedInboxes(
  store: EstateStore,
  current: readonly InboxIdentity[],
): Promise<string[]> {
  if (current.length === 0) return [];
  const mark = await readMark(store);
  if (mark?.installation === undefined) return [];
  const { clock } = await readClockAndChangedKeys(store);
  const inboxes: NonNullable<StoreMark['inboxes']> = {};
  const replaced: string[] = [];
  for (const { service, subscription, incarnation } of current) {
    // A restored store has another incarnation, so it accepts the inboxes that it finds.
    const key = `${clock.incarnation}/${subscription}`;
    const known = mark.inboxes?.[key];
    const replacedAtMs = known?.replacedAtMs ?? Date.now();
    if (incarnation === undefined) {
      if (known) inboxes[key] = known;
    } else if (known && known.incarnation !== incarnation && Math.abs(Date.now() - replacedAtMs) < DAY_MS) {
      inboxes[key] = { ...known, replacedAtMs };
      replaced.push(service);
    } else inboxes[key] = { incarnation };
  }
  // Another check reports a store that cannot be written, and the next report tries again.
  if (!isDeepStrictEqual(inboxes, mark.inboxes ?? {}))
    void swapMark(store, mark, { ...mark, inboxes }).catch(() => {});
  return replaced;
}
