import { showName } from '@colonnade/value/json';
import { type Answer, ApiError, call, type Item } from '../../api/client.ts';
import { PAGE_ROWS, readPages, useLoad } from '../../api/load.ts';
import { formatAgo, formatExact, formatNumber } from '../../lib/format.ts';
import { Details } from '../../parts/modal.tsx';
import { Sheet } from '../../parts/sheet.tsx';
import { Await } from '../../parts/states.tsx';
import { DeadLetters } from './dead-letters.tsx';
import { linkToView } from './views.ts';

/** `inbox` is missing if the service has no subscription, and `fault` says why it could not be read. */
type Service = Item<'GET /services'> & { inbox?: Answer<'GET /services/:id/subscription'>; fault?: string };

/** The list needs one request for each subscriber. */
const LIST_EVERY_MS = 30_000;
const ONE_EVERY_MS = 5000;

/** The services that publish or receive events, and how far behind each one is. */
export function Services() {
  const services = useLoad(readServices, [], LIST_EVERY_MS);
  return (
    <Await loaded={services} what="the services">
      {(rows) => (
        <div class="sheets single">
          <Sheet
            title="Services"
            rows={rows}
            empty={
              <>
                No services yet. To let your program publish or receive events, run{' '}
                <code>colonnade service create NAME --save DIR</code>.
              </>
            }
            columns={{
              Service: ({ id }) => <a href={linkToView('events', id)}>{id}</a>,
              Publishes: (one) => <code>{listTypes(one)}</code>,
              Receives: (one) => <code>{one.subscription?.events.join(', ')}</code>,
              Waiting: (one) =>
                one.inbox?.is_full ? <b class="urgent">{describeWaiting(one)}</b> : describeWaiting(one),
              'Dead letters': ({ inbox, fault }) =>
                inbox?.dead_letters ? (
                  <b class="urgent">{formatNumber(inbox.dead_letters)}</b>
                ) : fault ? (
                  'unknown'
                ) : (
                  inbox && 'none'
                ),
              'Last error': describeError,
            }}
          />
        </div>
      )}
    </Await>
  );
}

/** One service, with its subscription and its dead letters. */
export function ServiceDetail({ id }: { id: string }) {
  const loaded = useLoad(
    async (signal) => await withInbox(await call('GET /services/:id', { params: { id }, signal }), signal),
    [id],
    ONE_EVERY_MS,
  );
  return (
    <Await loaded={loaded} what="this service">
      {(service) => (
        <div class="sheets single">
          <section class="sheet">
            <h2>{service.id}</h2>
            <Details
              rows={{
                Publishes: listTypes(service) || 'nothing',
                Receives: service.subscription?.events.join(', ') ?? 'nothing',
                Webhook: originOf(service.subscription?.webhook),
                Waiting: describeWaiting(service),
                Delivered: service.inbox?.last_success_at && formatAgo(service.inbox.last_success_at),
                Paused: service.inbox?.paused_until && `until ${formatExact(service.inbox.paused_until)}`,
                'Last error': describeError(service),
              }}
            />
          </section>
          {service.inbox && <DeadLetters service={id} count={service.inbox.dead_letters} />}
        </div>
      )}
    </Await>
  );
}

/** A webhook's path or query may hold a credential. */
function originOf(url: string | undefined): string | undefined {
  return url !== undefined && URL.canParse(url) ? new URL(url).origin : undefined;
}

function listTypes({ types }: Service): string {
  return types.map(({ type }) => type).join(', ');
}

function describeWaiting({ inbox, fault }: Service): string | undefined {
  if (inbox === undefined) return fault && 'unknown';
  // During an upgrade, an older pillar-api counts only the events in the inbox.
  const count = formatNumber(inbox.waiting + (inbox.waiting_in_streams ?? 0));
  return inbox.is_full ? `${count}, inbox full` : count;
}

function describeError({ inbox, fault }: Service): string | undefined {
  if (fault !== undefined) return `Could not read the inbox: ${fault}`;
  return inbox?.last_error_at && `${showName(inbox.last_error ?? '')} (${formatAgo(inbox.last_error_at)})`;
}

async function readServices(signal: AbortSignal): Promise<Service[]> {
  const services = await readPages((cursor) =>
    call('GET /services', { query: { cursor, limit: PAGE_ROWS }, signal }),
  );
  return await Promise.all(services.map((one) => withInbox(one, signal)));
}

/** The services are still listed while the exchange is down. */
async function withInbox(service: Service, signal: AbortSignal): Promise<Service> {
  if (service.subscription === undefined) return service;
  try {
    return {
      ...service,
      inbox: await call('GET /services/:id/subscription', { params: { id: service.id }, signal }),
    };
  } catch (thrown) {
    if (!(thrown instanceof ApiError)) throw thrown;
    return { ...service, fault: thrown.message };
  }
}
