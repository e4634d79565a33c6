import { isDeepStrictEqual } from 'node:util';
import { compareCodePoints } from '@colonnade/value';
import type { Clock } from '../records/bookkeeping.ts';
import type { CollectionRecord } from '../records/records.ts';
import type { RowStore } from '../records/rows.ts';
import type { ClockState } from '../rules/clock.ts';
import { readChangedKeys } from './snapshot.ts';

/** The collections at every tick from `from` up to `clock`. */
type Entry = { collections: readonly CollectionRecord[]; from: number; clock: Clock };

export type CollectionCache = ReturnType<typeof createCollectionCache>;

/**
 * Keeps the list of collections, which most writes need. It is checked against the change keys on every read, so it
 * sees the writes of all processes. The list stays the same object until a collection changes.
 */
export function createCollectionCache() {
  let cached: Entry | undefined;
  const lookUp = ({ incarnation, tick }: Clock): Entry | undefined =>
    cached?.clock.incarnation === incarnation && cached.from <= tick && tick <= cached.clock.tick
      ? cached
      : undefined;
  return {
    lookUp,
    /** @param rows a snapshot at `clock` */
    async read(rows: RowStore, clock: ClockState): Promise<Entry> {
      const previous = cached;
      const current = lookUp(clock);
      if (current !== undefined) return current;
      const changed = await readChangedKeys(rows, clock, previous?.clock);
      if (previous === undefined || changed === 'all')
        return { collections: await readAll(rows, previous), from: clock.tick, clock };
      if (!changed.includes('collections')) return { ...previous, clock };
      return { collections: await readWritten(rows, previous), from: clock.tick, clock };
    },
    /** Call this only if the entry's tick cannot be rolled back, because that tick would then be used again. */
    save(entry: Entry): Entry['collections'] {
      if (cached?.clock.incarnation !== entry.clock.incarnation || cached.clock.tick < entry.clock.tick)
        cached = entry;
      return entry.collections;
    },
  };
}

/** Reads only the collections that were written since, unless their number shows that one was deleted. */
async function readWritten(rows: RowStore, previous: Entry): Promise<Entry['collections']> {
  const written = await rows.find('collections', { where: { tick: { above: previous.clock.tick } } });
  const writtenIds = new Set(written.map(({ id }) => id));
  const collections = [...previous.collections.filter(({ id }) => !writtenIds.has(id)), ...written];
  if (collections.length !== (await rows.count('collections', {}))) return await readAll(rows, previous);
  return collections.sort((a, b) => compareCodePoints(a.id, b.id));
}

/** Unchanged records stay the same objects, so that callers can keep what they have derived from them. */
async function readAll(rows: RowStore, previous: Entry | undefined): Promise<Entry['collections']> {
  const previousById = new Map(previous?.collections.map((collection) => [collection.id, collection]));
  return (await rows.find('collections')).map((collection) => {
    const before = previousById.get(collection.id);
    return before !== undefined && isDeepStrictEqual(before, collection) ? before : collection;
  });
}
