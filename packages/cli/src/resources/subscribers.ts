import type { ListResponseItem, OperationResponse } from '@colonnade/api-client';
import { findNewlyUnmatchedPatterns, LIMITS, type ServiceEventRoles } from '@colonnade/contracts';
import { retryIfRateLimited } from '../rate-limit-retry.ts';
import type { Session } from '../session.ts';
import type { CursorPageRequest } from '../terminal/results.ts';

type Service = ListResponseItem<'GET /services'>;
export type Subscription = OperationResponse<'GET /services/:id/subscription'>;

/** Returns undefined if the service has no subscription, or if it was deleted in the meantime. */
export async function readSubscription(
  session: Session,
  { id, subscription }: Service,
): Promise<Subscription | undefined> {
  if (subscription === undefined) return undefined;
  return await retryIfRateLimited(session, () =>
    session.api().tryCall('GET /services/:id/subscription', { params: { id } }),
  );
}

export async function readSubscriptions(
  session: Session,
  services: readonly Service[],
): Promise<(Subscription & { service: string })[]> {
  const subscriptions = [];
  for (const service of services) {
    const subscription = await readSubscription(session, service);
    if (subscription !== undefined) subscriptions.push({ service: service.id, ...subscription });
  }
  return subscriptions;
}

export function fetchServicePage(
  session: Session,
  { limit, cursor }: CursorPageRequest,
): Promise<OperationResponse<'GET /services'>> {
  return retryIfRateLimited(session, () =>
    session.api().call('GET /services', { query: { limit: String(limit), cursor } }),
  );
}

/** Names the subscriptions that match no event type once a service is deleted, or has only the given types. */
export async function describeAbandonedSubscribers(
  session: Session,
  changedId: string,
  remainingTypes?: ServiceEventRoles['types'],
): Promise<string | undefined> {
  const services: ServiceEventRoles[] = [];
  let cursor: string | undefined;
  do {
    const { items, next_cursor } = await fetchServicePage(session, { limit: LIMITS.pageRows, cursor });
    services.push(
      ...items.map(({ id, types, subscription }) => ({ id, types, patterns: subscription?.events ?? [] })),
    );
    cursor = next_cursor ?? undefined;
  } while (cursor !== undefined);
  const findings = findNewlyUnmatchedPatterns(
    services,
    services.flatMap((service) => {
      if (service.id !== changedId) return service;
      return remainingTypes === undefined ? [] : { ...service, types: remainingTypes };
    }),
  );
  return findings.map(({ warning }) => warning).join('. ') || undefined;
}

/** Counts the events that a subscriber has yet to acknowledge. */
export function countBacklog({ waiting, unacknowledged, waiting_in_streams }: Subscription): bigint {
  return waiting + unacknowledged + waiting_in_streams;
}
