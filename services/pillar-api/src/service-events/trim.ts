import type { Bus, StreamSpace } from '@colonnade/bus';
import { parseEventSubject, SERVICE_EVENTS_STREAM, serviceEventSubject } from '@colonnade/contracts';

/** A consumer of service events: either the hooks or a subscriber's inbox. */
export type EventReaderProgress = {
  /** The explanation that a publisher gets if this reader is the slowest. */
  why: string;
  /** Set if `why` is about a subscriber. */
  subscriber?: string;
  /** Returns the sequence number up to which the reader no longer needs this service's events. */
  handledUntil(service: string): number;
};

/** Each step removes at most this fraction of the sequence range, so that newer events can still be listed. */
const MAX_TRIM_FRACTION = 1 / 8;

/** The number of events that each service has in the stream. */
export function countEventsByService({ subjects }: Pick<StreamSpace, 'subjects'>): Map<string, number> {
  const counts = new Map<string, number>();
  for (const [subject, count] of Object.entries(subjects)) {
    const { service = '' } = parseEventSubject(subject);
    counts.set(service, (counts.get(service) ?? 0) + count);
  }
  return counts;
}

/** The reader that is furthest behind with a service's events. */
export function findSlowestReader<R extends Pick<EventReaderProgress, 'handledUntil'>>(
  readers: readonly R[],
  service: string,
): R | undefined {
  return readers.toSorted((a, b) => a.handledUntil(service) - b.handledUntil(service))[0];
}

/**
 * Removes the oldest events that every reader has handled. One service's unhandled events do not prevent removing those
 * of other services.
 * @param space must be read before `readers`, so that a subscription created in between starts after its last event
 * @returns whether any events were removed
 * @throws ColonnadeError see `trimStream`
 */
export async function trimHandledEvents(
  bus: Pick<Bus, 'readStream' | 'trimStream'>,
  space: StreamSpace,
  readers: readonly EventReaderProgress[],
): Promise<boolean> {
  const services = await Promise.all(
    Array.from(countEventsByService(space).keys(), async (service) => {
      const subject = serviceEventSubject(service, '>');
      const [oldest] = await bus.readStream(SERVICE_EVENTS_STREAM, {
        from: { afterSeq: 0 },
        limit: 1,
        subject,
      });
      const handledSeq = Math.min(
        space.lastSeq,
        findSlowestReader(readers, service)?.handledUntil(service) ?? 0,
      );
      return { subject, handledSeq, oldestSeq: oldest?.seq ?? Number.POSITIVE_INFINITY };
    }),
  );
  const removable = services.filter(({ oldestSeq, handledSeq }) => oldestSeq <= handledSeq);
  if (removable.length === 0) return false;
  const fromSeq = Math.min(...removable.map(({ oldestSeq }) => oldestSeq));
  const untilSeq = fromSeq + Math.floor((space.lastSeq - fromSeq) * MAX_TRIM_FRACTION);
  // Without a subject filter, the server can drop whole files.
  if (services.every(({ handledSeq }) => handledSeq >= untilSeq))
    await bus.trimStream(SERVICE_EVENTS_STREAM, untilSeq);
  else
    for (const { subject, handledSeq, oldestSeq } of removable)
      if (oldestSeq <= untilSeq)
        await bus.trimStream(SERVICE_EVENTS_STREAM, Math.min(untilSeq, handledSeq), subject);
  return true;
}
