import { showName } from '@colonnade/value/json';
import { type Answer, ApiError, call, type Item } from '../../api/client.ts';
import { PAGE_ROWS, readPages } from '../../api/load.ts';
import { formatAgo, formatNumber } from '../../lib/format.ts';

/** `inbox` is missing if the service has no subscription, and `fault` says why it could not be read. */
export type Service = Item<'GET /services'> & {
  inbox?: Answer<'GET /services/:id/subscription'>;
  fault?: string;
};

export function listTypes({ types }: Service): string {
  return types.map(({ type }) => type).join(', ');
}

export function describeWaiting({ inbox, fault }: Service): string | undefined {
  if (inbox === undefined) return fault && 'unknown';
  // During an upgrade, an older pillar-api counts only the events in the inbox.
  const count = formatNumber(inbox.waiting + (inbox.waiting_in_streams ?? 0));
  return inbox.is_full ? `${count}, inbox full` : count;
}

export function describeError({ inbox, fault }: Service): string | undefined {
  if (fault !== undefined) return `Could not read the inbox: ${fault}`;
  return inbox?.last_error_at && `${showName(inbox.last_error ?? '')} (${formatAgo(inbox.last_error_at)})`;
}

export async function readServices(
  signal: AbortSignal,
  filter: (service: Service) => boolean = () => true,
): Promise<Service[]> {
  const services = await readPages((cursor) =>
    call('GET /services', { query: { cursor, limit: PAGE_ROWS }, signal }),
  );
  return await Promise.all(services.filter(filter).map((service) => withInbox(service, signal)));
}

/** The services are still listed while the exchange is down. */
export async function withInbox(service: Service, signal: AbortSignal): Promise<Service> {
  if (service.subscription === undefined) return service;
  try {
    return {
      ...service,
      inbox: await call('GET /services/:id/subscription', { params: { id: service.id }, signal }),
    };
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    return { ...service, fault: error.message };
  }
}
