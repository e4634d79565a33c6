import type { Bus, StoredMessage } from '@colonnade/bus';
import {
  ColonnadeError,
  EVENT_DATA_SCHEMAS,
  EVENTS_STREAM,
  eventSubject,
  LIMITS,
  readStoredEvent,
} from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import type { CollectionAncestryLookup } from './select.ts';

export type CollectionAncestryDeps = {
  bus: Pick<Bus, 'readStream'>;
  store: Pick<EstateStore, 'listCollections' | 'readOutbox'>;
};

/** A collection's position in the tree, up to and including the clock `untilClock`. */
type TreePosition = { id: string; parentId: string | undefined; untilClock: number; isDeleted?: true };

/** The events that can move or remove a collection. */
const POSITION_EVENT_TYPES = ['collection.deleted', 'collection.updated'] as const;
const zParents = EVENT_DATA_SCHEMAS['collection.updated'].pick({ id: true, parent_id: true, from: true });

/**
 * Reconstructs the collection tree as it was at each event after `afterSeq`. A collection that was later moved or
 * deleted keeps the position it had at the time, even if its ID has been reused.
 * @param isReplay the events predate the subscription, so a branch keeps only the ancestors that still contain the
 * collection. Otherwise, a scope would reveal the past of a collection that has left it, or whose ID it has reused
 * @throws ColonnadeError `bus_unavailable`, `unavailable`. The returned function throws `unavailable` while a long
 * outbox may hide a deletion
 */
export async function readCollectionAncestryLookup(
  { bus, store }: CollectionAncestryDeps,
  afterSeq: number,
  { isReplay = false } = {},
): Promise<CollectionAncestryLookup> {
  // Changes flow from the store through the outbox into the stream, so reading in this order misses none.
  const collections = await store.listCollections();
  const outbox = await store.readOutbox(LIMITS.pageRows);
  const published = await Promise.all(
    POSITION_EVENT_TYPES.map((type) => Array.fromAsync(readPastPositions(bus, type, afterSeq))),
  );
  const pastPositions = [
    ...published.flat(),
    ...outbox.flatMap(({ type, data, tick }) => toPastPositions(type, data, tick)),
  ];
  const positionsById = Map.groupBy<string, TreePosition>(
    [
      ...pastPositions.sort((a, b) => a.untilClock - b.untilClock),
      ...collections.map(({ id, parentId }) => ({ id, parentId, untilClock: Number.POSITIVE_INFINITY })),
    ],
    ({ id }) => id,
  );
  const getBranch = (id: string | undefined, clock: number, branch: string[] = []): string[] => {
    if (id === undefined || branch.includes(id)) return branch;
    const position = positionsById.get(id)?.find(({ untilClock }) => untilClock >= clock);
    if (position === undefined && outbox.length === LIMITS.pageRows)
      throw new ColonnadeError('unavailable', 'the deletion of a collection is still waiting in the outbox');
    return getBranch(position?.parentId, clock, [...branch, id]);
  };
  if (!isReplay) return getBranch;
  /** A deleted collection's past stays under its last parent. */
  const getCurrentBranch = (id: string | undefined, clock: number, passed: TreePosition[] = []): string[] => {
    if (id === undefined) return [];
    const deletion = positionsById
      .get(id)
      ?.find(({ isDeleted, untilClock }) => isDeleted && untilClock >= clock);
    if (deletion === undefined) return getBranch(id, Number.POSITIVE_INFINITY);
    // After a restore, the stream can hold two histories with the same clocks.
    if (passed.includes(deletion)) return [];
    return getCurrentBranch(deletion.parentId, deletion.untilClock, [...passed, deletion]);
  };
  return (id, clock) => {
    const currentBranch = getCurrentBranch(id, clock);
    return getBranch(id, clock).filter((ancestor) => currentBranch.includes(ancestor));
  };
}

async function* readPastPositions(
  bus: CollectionAncestryDeps['bus'],
  type: (typeof POSITION_EVENT_TYPES)[number],
  startSeq: number,
) {
  const range = { subject: eventSubject(type), limit: LIMITS.pageRows };
  let afterSeq: number | undefined = startSeq;
  while (afterSeq !== undefined) {
    const page: readonly StoredMessage[] = await bus.readStream(EVENTS_STREAM, {
      ...range,
      from: { afterSeq },
    });
    for (const event of page.map(({ payload }) => readStoredEvent(payload)))
      if (event?.data) yield* toPastPositions(type, event.data, Number(event.clock));
    afterSeq = page.at(-1)?.seq;
  }
}

/**
 * Returns the position in the tree that a collection leaves with this event, if any. A deletion happens in the old
 * position, and a move in the new one.
 */
function toPastPositions(type: string, data: Value, clock: number): TreePosition[] {
  if (!POSITION_EVENT_TYPES.some((candidate) => candidate === type)) return [];
  const collection = zParents.safeParse(data).data;
  if (collection === undefined) return [];
  const { id, parent_id, from } = collection;
  if (type === 'collection.deleted')
    return [{ id, parentId: parent_id ?? undefined, untilClock: clock, isDeleted: true }];
  return from === undefined ? [] : [{ id, parentId: from.parent_id ?? undefined, untilClock: clock - 1 }];
}
