import { randomUUID } from 'node:crypto';
import type { Bus } from '@colonnade/bus';
import { EVENTS_STREAM, LIMITS, SERVICE_EVENTS_STREAM, type Subscription } from '@colonnade/contracts';
import type { EstateStore, OutsideServiceRecord } from '@colonnade/estate-store';

export const SOURCE_STREAMS = [EVENTS_STREAM, SERVICE_EVENTS_STREAM] as const;
export type SourceStream = (typeof SOURCE_STREAMS)[number];

/** For each stream, the last event scanned, and a time at which the stream already existed. */
export type StreamPositions = Record<SourceStream, { seq: number; atMs: number }>;

/** A stored subscription. If the exchange loses its disk, the inbox is refilled from `start`. */
export type Subscriber = { service: string; id: string; wants: Subscription; start: StreamPositions };

/** Returns undefined if the service has no subscription. */
export function toSubscriber({
  id,
  subscription,
}: Pick<OutsideServiceRecord, 'id' | 'subscription'>): Subscriber | undefined {
  return subscription === undefined ? undefined : { service: id, ...JSON.parse(subscription) };
}

/**
 * Serializes a subscription for the store. A new subscription starts now, and a changed one keeps its inbox.
 * @throws ColonnadeError `bus_unavailable`
 */
export async function serializeSubscription(
  bus: Pick<Bus, 'readStreamBounds'>,
  wants: Subscription,
  previous?: Subscriber,
): Promise<string> {
  if (previous !== undefined) return JSON.stringify({ id: previous.id, wants, start: previous.start });
  const startEntries = SOURCE_STREAMS.map(async (source) => {
    const { lastSeq: seq, createdMs: atMs } = await bus.readStreamBounds(source);
    return [source, { seq, atMs }];
  });
  return JSON.stringify({
    id: randomUUID(),
    wants,
    start: Object.fromEntries(await Promise.all(startEntries)),
  });
}

/**
 * Returns all subscribers, keyed by service name.
 * @throws ColonnadeError `unavailable`
 */
export async function readSubscribers(
  store: Pick<EstateStore, 'listServices'>,
): Promise<Map<string, Subscriber>> {
  const subscribers = (await readServices(store)).flatMap((service) => toSubscriber(service) ?? []);
  return new Map(subscribers.map((subscriber) => [subscriber.service, subscriber]));
}

/** @throws ColonnadeError `unavailable` */
export async function readServices(
  store: Pick<EstateStore, 'listServices'>,
): Promise<OutsideServiceRecord[]> {
  const services: OutsideServiceRecord[] = [];
  let after: string | undefined;
  do {
    const { rows, next } = await store.listServices({ after, limit: LIMITS.pageRows });
    services.push(...rows);
    after = next;
  } while (after !== undefined);
  return services;
}
