import { setTimeout as sleep } from 'node:timers/promises';
import type { Bus, Inbox, StoredMessage, StreamEnds } from '@colonnade/bus';
import { LIMITS, SERVICE_EVENTS_STREAM, type Subscription } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { DeliveryTelemetry } from '../delivery-telemetry.ts';
import { type BranchParts, readBranches } from './branches.ts';
import {
  countPage,
  DOUBT_MS,
  lookedUntil,
  looksReplaced,
  readProgress,
  type Stretch,
  takePage,
  writeProgress,
} from './position.ts';
import { selectEvents } from './select.ts';
import { type Source, type Subscriber, subscriberOf } from './subscriber.ts';
import { tracedText, traceEnqueue } from './trace.ts';

export type FeedParts = BranchParts & {
  bus: Pick<Bus, 'readStream' | 'readStreamEnds'>;
  store: Pick<EstateStore, 'getService'>;
  telemetry: DeliveryTelemetry;
  /** The maximum number of events and dead letters in one inbox. */
  inboxEvents: number;
};

export function roomIn(
  { events, dead, bytes }: Awaited<ReturnType<Inbox['readFill']>>,
  inboxEvents: number,
): number {
  return bytes >= LIMITS.inboxBytes ? 0 : Math.max(0, inboxEvents - events - dead);
}

/**
 * Copies events from Colonnade's streams into one inbox. While the inbox is full, its events are only counted and stay
 * in the streams. The position is stored after the events, so a crash can repeat events but never loses any.
 * @returns a function that copies one page of a stream and reports whether it made progress
 */
export async function openFeed(
  { bus, store, telemetry, inboxEvents }: FeedParts,
  subscriber: Subscriber,
  inbox: Inbox,
  incarnation: string | undefined,
) {
  const { service, id } = subscriber;
  const progress = await readProgress(inbox, subscriber, incarnation);
  const { position, backlog } = progress;
  const advance = async (source: Source, seq: number, atMs: number, stretches: Stretch[] = []) => {
    position[source] = { seq, atMs: Math.max(atMs, position[source].atMs) };
    backlog[source] = stretches;
    await writeProgress(inbox, progress, incarnation);
    return true;
  };
  const gapIn = (source: Source, missed: number | null) => {
    if (missed === 0) return [];
    telemetry.gap(service, source, missed);
    return [gapEvent(`${id}.${source}.${position[source].atMs}.${position[source].seq}`, source, missed)];
  };
  const countAhead = async (source: Source, ends: StreamEnds, { events }: Subscription) => {
    const afterSeq = lookedUntil(progress, source);
    if (afterSeq >= ends.lastSeq) return false;
    const { page, untilSeq } = await readPage(bus, source, afterSeq, ends.lastSeq, LIMITS.pageRows);
    if (untilSeq === afterSeq) return false;
    const stretches = countPage(backlog[source] ?? [], events, page, { afterSeq, untilSeq });
    return await advance(
      source,
      stretches.length > 0 ? position[source].seq : untilSeq,
      ends.createdMs,
      stretches,
    );
  };
  const copy = async (source: Source, ends: StreamEnds, wants: Subscription, room: number) => {
    const { seq } = position[source];
    const [first, ...later] = backlog[source] ?? [];
    const endSeq = first?.untilSeq ?? ends.lastSeq;
    const { page, untilSeq } = await readPage(bus, source, seq, endSeq, Math.min(room, LIMITS.pageRows));
    if (untilSeq === seq) return false;
    const { left, missed } = first
      ? takePage([first, ...later], page, untilSeq)
      : { left: [], missed: untilSeq - seq - page.length };
    const needsTree = wants.scope?.collections !== undefined && source !== SERVICE_EVENTS_STREAM;
    const branchOf = needsTree ? await readBranches({ bus, store }, seq) : () => [];
    const events = selectEvents(wants, page, branchOf).map(({ message, event }) => ({
      id: `${source}.${message.seq}.${message.storedAtMs}`,
      payload: tracedText(event, message),
    }));
    await traceEnqueue(service, events, () => inbox.put([...gapIn(source, missed), ...events]));
    return await advance(source, untilSeq, page.at(-1)?.storedAtMs ?? ends.createdMs, left);
  };
  return async (source: Source, ends: StreamEnds): Promise<boolean> => {
    const isReplaced = looksReplaced(ends, progress, source);
    // The stream info may be older than the position, or come from a newly elected leader, so check twice.
    if (
      isReplaced &&
      !looksReplaced(await sleep(DOUBT_MS).then(() => bus.readStreamEnds(source)), progress, source)
    )
      return false;
    if (!isReplaced && ends.lastSeq === position[source].seq) return false;
    const [fill, record] = await Promise.all([inbox.readFill(), store.getService(service)]);
    // Read the subscription after the stream's end position, so that events published after a subscription change are
    // filtered by the new one.
    const latest = record && subscriberOf(record);
    if (latest?.id !== id || fill.incarnation !== incarnation) return false;
    const { wants } = latest;
    const isWanted = wants.events.some((one) => one.includes(':') === (source === SERVICE_EVENTS_STREAM));
    if (!isWanted) return await advance(source, ends.lastSeq, ends.createdMs);
    if (isReplaced) {
      await inbox.put(gapIn(source, null));
      return await advance(source, Math.max(0, ends.firstSeq - 1), ends.createdMs);
    }
    const room = roomIn(fill, inboxEvents);
    // A lagging inbox must keep counting its events, or it would prevent other services' events from being removed.
    const hasCounted =
      (room === 0 || Boolean(backlog[source]?.length)) && (await countAhead(source, ends, wants));
    return room === 0 ? hasCounted : await copy(source, ends, wants, room);
  };
}

/**
 * Reads up to `limit` events after `afterSeq` and up to `endSeq`. Any other events up to `untilSeq` have been removed.
 */
async function readPage(
  bus: FeedParts['bus'],
  source: Source,
  afterSeq: number,
  endSeq: number,
  limit: number,
): Promise<{ page: StoredMessage[]; untilSeq: number }> {
  const found = await bus.readStream(source, {
    from: { afterSeq },
    limit: Math.min(limit, endSeq - afterSeq),
  });
  const page = found.filter(({ seq }) => seq <= endSeq);
  const last = found.at(-1);
  if (last !== undefined) return { page, untilSeq: Math.min(last.seq, endSeq) };
  // A lagging cluster member also returns nothing. Only the leader knows whether the events are really gone.
  const { firstSeq } = await bus.readStreamEnds(source);
  return { page, untilSeq: Math.min(endSeq, Math.max(afterSeq, firstSeq - 1)) };
}

/** @param missed the number of lost events of any type, or null if the whole stream was replaced */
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
