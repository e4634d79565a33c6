import type { ListResponseItem, OperationResponse } from '@colonnade/api-client';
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

/** Counts the events that a subscriber has yet to acknowledge. Older servers count only the inbox. */
export function countBacklog({ waiting, unacknowledged, waiting_in_streams = 0n }: Subscription): bigint {
  return waiting + unacknowledged + waiting_in_streams;
}
