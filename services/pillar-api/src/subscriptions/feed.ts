import { setTimeout as sleep } from 'node:timers/promises';
import type { Bus, Inbox, StreamEnds } from '@colonnade/bus';
import { LIMITS, SERVICE_EVENTS_STREAM } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { orderedText } from '@colonnade/value';
import type { DeliveryTelemetry } from '../delivery-telemetry.ts';
import { type BranchParts, readBranches } from './branches.ts';
import { selectEvents } from './select.ts';
import { type Position, type Source, type Subscriber, subscriberOf } from './subscriber.ts';

export type FeedParts = BranchParts & {
  bus: Pick<Bus, 'readStream' | 'readStreamEnds'>;
  store: Pick<EstateStore, 'getService'>;
  telemetry: DeliveryTelemetry;
  /** Events and dead letters that one inbox holds. */
  inboxEvents: number;
};

const DOUBT_MS = 2000;

/** How many more events fit into an inbox. */
export function roomIn(
  { events, dead, bytes }: Awaited<ReturnType<Inbox['readFill']>>,
  inboxEvents: number,
): number {
  return bytes >= LIMITS.inboxBytes ? 0 : Math.max(0, inboxEvents - events - dead);
}

/**
 * Copies events from Colonnade's streams into one inbox. A full inbox only stays behind: its events wait in the streams.
 * The position is stored after the events, so a crash repeats events and loses none.
 * @returns a function that copies one page of a stream, and says whether it got any further
 */
export async function openFeed(
  { bus, store, telemetry, inboxEvents }: FeedParts,
  { service, id, start }: Subscriber,
  inbox: Inbox,
  incarnation: string | undefined,
) {
  const { position, advance } = await openPosition(inbox, start, incarnation);
  return async (source: Source, ends: StreamEnds): Promise<boolean> => {
    const { seq, atMs } = position[source];
    const isReplaced = looksReplaced(ends, position[source]);
    // The ends may be older than the position, or come from a server that has only just become the leader.
    if (
      isReplaced &&
      !looksReplaced(await sleep(DOUBT_MS).then(() => bus.readStreamEnds(source)), position[source])
    )
      return false;
    if (!isReplaced && ends.lastSeq === seq) return false;
    const [fill, record] = await Promise.all([inbox.readFill(), store.getService(service)]);
    // Read after the stream's end: an event that follows a change of the subscription is selected by the new one.
    const subscriber = record && subscriberOf(record);
    const room = roomIn(fill, inboxEvents);
    if (subscriber?.id !== id || fill.incarnation !== incarnation || room === 0) return false;
    const { wants } = subscriber;
    const isWanted = wants.events.some((one) => one.includes(':') === (source === SERVICE_EVENTS_STREAM));
    if (!isWanted) return await advance(source, ends.lastSeq, ends.createdMs);
    if (isReplaced || ends.firstSeq > seq + 1) {
      const missed = isReplaced ? null : ends.firstSeq - seq - 1;
      await inbox.put([gapEvent(`${id}.${source}.${atMs}.${seq}`, source, missed)]);
      telemetry.gap(service, source, missed);
      return await advance(source, Math.max(0, ends.firstSeq - 1), ends.createdMs);
    }
    const limit = Math.min(room, LIMITS.pageRows, ends.lastSeq - seq);
    const page = await bus.readStream(source, { from: { afterSeq: seq }, limit });
    const last = page.at(-1);
    if (last === undefined) return false;
    const needsTree = wants.scope?.collections !== undefined && source !== SERVICE_EVENTS_STREAM;
    const selected = selectEvents(
      wants,
      page,
      needsTree ? await readBranches({ bus, store }, seq) : () => [],
    );
    const missed = last.seq - seq - page.length;
    if (missed > 0) telemetry.gap(service, source, missed);
    await inbox.put([
      ...(missed > 0 ? [gapEvent(`${id}.${source}.${atMs}.${seq}`, source, missed)] : []),
      ...selected.map(({ message, event }) => ({
        id: `${source}.${message.seq}.${message.storedAtMs}`,
        payload: orderedText(event),
      })),
    ]);
    return await advance(source, last.seq, last.storedAtMs);
  };
}

/** The servers of a cluster may differ a little about when a stream was created. */
function looksReplaced({ lastSeq, createdMs }: StreamEnds, { seq, atMs }: Position[Source]): boolean {
  return lastSeq < seq || createdMs > atMs + DOUBT_MS;
}

/** A position counts only in the inbox that it was reached in. Any other inbox is filled from the start. */
async function openPosition(inbox: Inbox, start: Position, incarnation: string | undefined) {
  const kept = JSON.parse((await inbox.readPosition()) ?? '{}');
  const position: Position = { ...start, ...(kept.incarnation === incarnation ? kept.position : {}) };
  const advance = async (source: Source, seq: number, atMs: number) => {
    position[source] = { seq, atMs: Math.max(atMs, position[source].atMs) };
    await inbox.writePosition(JSON.stringify({ incarnation, position }));
    return true;
  };
  return { position, advance };
}

/** @param missed events of any type that are gone; null if the whole stream was replaced */
function gapEvent(id: string, stream: Source, missed: number | null) {
  const event = {
    specversion: '1.0',
    id,
    source: 'urn:colonnade:exchange',
    type: 'colonnade.subscription.gap.v1',
    time: new Date().toISOString(),
    datacontenttype: 'application/json',
    data: { stream, missed_at_most: missed },
  };
  return { id, payload: JSON.stringify(event) };
}
