import { ownsService } from '@colonnade/contracts/team-ownership';
import { formatName } from '@colonnade/value/json';
import { ApiError, type ApiResponse, callApi, type ListItem } from '../../api/client.ts';
import { PAGE_SIZE, readPages } from '../../api/load.ts';
import { listTeams } from '../../api/permissions.ts';
import { formatAgo, formatNumber } from '../../lib/format.ts';

/** `inbox` is missing if the service has no subscription, and `inboxError` says why it could not be read. */
export type ServiceWithInbox = ListItem<'GET /services'> & {
  inbox?: ApiResponse<'GET /services/:id/subscription'>;
  inboxError?: string;
};

/** Says whom to ask, at the start of a sentence. */
export function describeServiceManagers(id: string): string {
  return listTeams().some((team) => ownsService(team, id)) ? 'An editor in your team' : 'An admin';
}

export function formatEventTypes({ types }: ServiceWithInbox): string {
  return types.map(({ type }) => type).join(', ');
}

export function describeBacklog({ inbox, inboxError }: ServiceWithInbox): string | undefined {
  if (inbox === undefined) return inboxError && 'unknown';
  const count = formatNumber(inbox.waiting + inbox.waiting_in_streams);
  return inbox.is_full ? `${count}, inbox full` : count;
}

export function describeInboxError({ inbox, inboxError }: ServiceWithInbox): string | undefined {
  if (inboxError !== undefined) return `Could not read the inbox: ${inboxError}`;
  return inbox?.last_error_at && `${formatName(inbox.last_error ?? '')} (${formatAgo(inbox.last_error_at)})`;
}

export async function readServices(
  signal: AbortSignal,
  filter: (service: ServiceWithInbox) => boolean = () => true,
): Promise<ServiceWithInbox[]> {
  const services = await readPages((cursor) =>
    callApi('GET /services', { query: { cursor, limit: PAGE_SIZE }, signal }),
  );
  return await Promise.all(services.filter(filter).map((service) => fetchAndAttachInbox(service, signal)));
}

/** The services are still listed while the exchange is down. */
export async function fetchAndAttachInbox(
  service: ServiceWithInbox,
  signal: AbortSignal,
): Promise<ServiceWithInbox> {
  if (service.subscription === undefined) return service;
  try {
    return {
      ...service,
      inbox: await callApi('GET /services/:id/subscription', { params: { id: service.id }, signal }),
    };
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    return { ...service, inboxError: error.message };
  }
}
