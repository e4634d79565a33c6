import { useLoad } from '../../api/load.ts';
import { Await } from '../../components/states.tsx';
import { TableCard } from '../../components/table.tsx';
import { formatNumber } from '../../lib/format.ts';
import { linkToView } from '../system/views.ts';
import {
  describeBacklog,
  describeInboxError,
  formatEventTypes,
  readServices,
  type ServiceWithInbox,
} from './inboxes.ts';

/** The list needs one request for each subscriber. */
export const LIST_POLL_INTERVAL_MS = 30_000;

/** The services that publish or receive events, and how far behind each one is. */
export function Services() {
  const services = useLoad(readServices, [], LIST_POLL_INTERVAL_MS);
  return (
    <Await loaded={services} subject="the services">
      {(rows) => (
        <div class="sheets single">
          <TableCard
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
              Publishes: (service) => <code>{formatEventTypes(service)}</code>,
              Receives: (service) => <code>{service.subscription?.events.join(', ')}</code>,
              Waiting: EventBacklogCount,
              'Dead letters': DeadLetterCount,
              'Last error': describeInboxError,
            }}
          />
        </div>
      )}
    </Await>
  );
}

export function EventBacklogCount(service: ServiceWithInbox) {
  const text = describeBacklog(service);
  return service.inbox?.is_full ? <b class="urgent">{text}</b> : text;
}

export function DeadLetterCount({ inbox, inboxError }: ServiceWithInbox) {
  if (inbox?.dead_letters) return <b class="urgent">{formatNumber(inbox.dead_letters)}</b>;
  return inboxError ? 'unknown' : inbox && 'none';
}
