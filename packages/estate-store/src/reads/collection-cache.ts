import { isDeepStrictEqual } from 'node:util';
import type { CollectionRecord } from '../records/records.ts';
import type { Rows } from '../records/rows.ts';
import type { Clock } from '../records/traces.ts';
import type { ReadClock } from '../rules/clock.ts';
import { readChanged } from './snapshot.ts';

/** The collections at every tick from `from` up to `clock`. */
type Entry = { collections: readonly CollectionRecord[]; from: number; clock: Clock };

export type CollectionCache = ReturnType<typeof createCollectionCache>;

/**
 * Keeps the list of collections, which most writes need. It is checked against the change keys on every read, so it
 * sees the writes of all processes. The list stays the same object until a collection changes.
 */
export function createCollectionCache() {
  let kept: Entry | undefined;
  const recall = ({ incarnation, tick }: Clock): Entry | undefined =>
    kept?.clock.incarnation === incarnation && kept.from <= tick && tick <= kept.clock.tick
      ? kept
      : undefined;
  return {
    recall,
    /** @param rows a snapshot at `clock` */
    async read(rows: Rows, clock: ReadClock): Promise<Entry> {
      const [known, current] = [kept, recall(clock)];
      if (current !== undefined) return current;
      const changed = await readChanged(rows, clock, known?.clock);
      if (known !== undefined && changed !== 'all' && !changed.includes('collections'))
        return { ...known, clock };
      // Unchanged records stay the same objects too, so that callers can keep what they have derived from them.
      const same = new Map(known?.collections.map((one) => [one.id, one]));
      const collections = (await rows.find('collections')).map((one) => {
        const before = same.get(one.id);
        return before !== undefined && isDeepStrictEqual(before, one) ? before : one;
      });
      return { collections, from: clock.tick, clock };
    },
    /** Call this only if the entry's tick cannot be rolled back, because that tick would then be used again. */
    keep(entry: Entry): Entry['collections'] {
      if (kept?.clock.incarnation !== entry.clock.incarnation || kept.clock.tick < entry.clock.tick)
        kept = entry;
      return entry.collections;
    },
  };
}
