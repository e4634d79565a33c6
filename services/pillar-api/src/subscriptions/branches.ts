import type { Bus, StoredMessage } from '@colonnade/bus';
import { ColonnadeError, EVENTS_STREAM, eventSubject, LIMITS } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { Value, ValueObject } from '@colonnade/value';
import { type BranchOf, readEvent } from './select.ts';

export type BranchParts = {
  bus: Pick<Bus, 'readStream'>;
  store: Pick<EstateStore, 'listCollections' | 'readOutbox'>;
};

/**
 * The tree of collections for the events after `afterSeq`. A collection that was deleted since an event keeps its last
 * place, also if its id is in use again.
 * @throws ColonnadeError `bus_unavailable`, `unavailable`; the result throws `unavailable` while a long outbox may hide a deletion
 */
export async function readBranches({ bus, store }: BranchParts, afterSeq: number): Promise<BranchOf> {
  // A deletion goes from the store through the outbox into the stream. Read in this order, none is missed.
  const present = await store.listCollections();
  const outbox = await store.readOutbox(LIMITS.pageRows);
  const places = Map.groupBy(
    [
      ...(await Array.fromAsync(readDeletions(bus, afterSeq))),
      ...outbox
        .filter(({ type }) => type === 'collection.deleted')
        .map(({ data, tick }) => lastPlace(data, tick)),
      ...present.map(({ id, parentId }) => ({ id, parentId, until: Number.POSITIVE_INFINITY })),
    ],
    ({ id }) => id,
  );
  const branchOf = (id: string | undefined, clock: number, below: string[] = []): string[] => {
    if (id === undefined || below.includes(id)) return below;
    const place = places.get(id)?.find(({ until }) => until >= clock);
    if (place === undefined && outbox.length === LIMITS.pageRows)
      throw new ColonnadeError('unavailable', 'the deletion of a collection still waits in the outbox');
    return branchOf(place?.parentId, place?.until ?? clock, [...below, id]);
  };
  return branchOf;
}

async function* readDeletions(bus: BranchParts['bus'], start: number) {
  const range = { subject: eventSubject('collection.deleted'), limit: LIMITS.pageRows };
  let afterSeq: number | undefined = start;
  while (afterSeq !== undefined) {
    const page: readonly StoredMessage[] = await bus.readStream(EVENTS_STREAM, {
      ...range,
      from: { afterSeq },
    });
    for (const event of page.map(({ payload }) => readEvent(payload)))
      if (event?.data) yield lastPlace(event.data, Number(event.clock));
    afterSeq = page.at(-1)?.seq;
  }
}

/** @param until the clock of the deletion */
function lastPlace(data: Value, until: number) {
  const { id, parent_id: parent } = data as ValueObject;
  return { id: String(id), parentId: typeof parent === 'string' ? parent : undefined, until };
}
