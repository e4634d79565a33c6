import { callApi } from '../../api/client.ts';
import { PAGE_SIZE, readPages, useLoad } from '../../api/load.ts';
import { canCall } from '../../api/permissions.ts';
import { linkToService } from '../../lib/scopes.ts';

const MAX_SERVICES = 10_000;

/**
 * Lists the services that are direct members of any of these collections, among those that the user may see.
 * @throws ApiError
 */
export async function readMemberServices(ids: readonly string[], signal: AbortSignal): Promise<string[]> {
  if (!canCall('GET /services')) return [];
  const services = await readPages(
    (cursor) => callApi('GET /services', { query: { cursor, limit: PAGE_SIZE }, signal }),
    MAX_SERVICES,
  );
  return services
    .filter(({ collections }) => collections?.some((id) => ids.includes(id)))
    .map(({ id }) => id);
}

/** Names the services that read a collection's pillars, which no list of minions includes. */
export function MemberServices({ collection }: { collection: string }) {
  const { data: services = [] } = useLoad((signal) => readMemberServices([collection], signal), [collection]);
  if (services.length === 0) return null;
  return (
    <p class="faint">
      {services.length === 1 ? 'Also read by the service' : 'Also read by the services'}
      {services.map((id, index) => (
        <span key={id}>
          {index === 0 ? ' ' : ', '}
          <a href={linkToService(id)}>{id}</a>
        </span>
      ))}
      .
    </p>
  );
}
