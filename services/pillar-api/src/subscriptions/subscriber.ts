import { EVENTS_STREAM, LIMITS, SERVICE_EVENTS_STREAM, type Subscription } from '@colonnade/contracts';
import type { EstateStore, OutsideServiceRecord } from '@colonnade/estate-store';

export const SOURCE_STREAMS = [EVENTS_STREAM, SERVICE_EVENTS_STREAM] as const;
export type SourceStream = (typeof SOURCE_STREAMS)[number];

/** For each stream, the last event scanned, and a time at which the stream already existed. */
export type StreamPositions = Record<SourceStream, { seq: number; atMs: number }>;

/**
 * The salts of a secret that has been rotated. They are random, because a counter that went back with a restored backup
 * would repeat a secret. The first secret had no salt.
 */
type SecretRotation = { salt: string; previous: PreviousSecret[] };
export type PreviousSecret = { salt?: string | undefined; expiresAtMs: number };

/** A stored subscription. If the exchange loses its disk, the inbox is refilled from `start`. */
export type Subscriber = {
  service: string;
  id: string;
  wants: Subscription;
  /** Limits the events to those that this team's viewers may read. */
  team?: string | undefined;
  start: StreamPositions;
  /** When the subscription was created, if it starts at an earlier time. */
  replayUntilMs?: number | undefined;
  rotation?: SecretRotation | undefined;
};

/** Returns undefined if the service has no subscription. */
export function toSubscriber({
  id,
  subscription,
}: Pick<OutsideServiceRecord, 'id' | 'subscription'>): Subscriber | undefined {
  if (subscription === undefined) return undefined;
  return { service: id, ...JSON.parse(subscription) };
}

export function serializeSubscriber({
  id,
  wants,
  team,
  start,
  replayUntilMs,
  rotation,
}: Omit<Subscriber, 'service'>): string {
  return JSON.stringify({ id, wants, team, start, replayUntilMs, rotation });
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
