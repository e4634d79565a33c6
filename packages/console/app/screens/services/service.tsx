import type { HealthReport } from '@colonnade/contracts';
import { matchesEvent } from '@colonnade/contracts/event-names';
import { callApi, canReadEstate } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { RecordFieldList } from '../../components/modal.tsx';
import { Await } from '../../components/states.tsx';
import { Panel, Table } from '../../components/table.tsx';
import { formatAgo, formatDateTime, formatNumber } from '../../lib/format.ts';
import { linkTo } from '../../lib/router.ts';
import { listFindings } from '../health/findings.ts';
import { Problems } from '../health/problems.tsx';
import { linkToView } from '../system/views.ts';
import { DeadLetters } from './dead-letters.tsx';
import { EnrolledHostsPanel } from './hosts.tsx';
import {
  describeBacklog,
  describeInboxError,
  fetchAndAttachInbox,
  readServices,
  type ServiceWithInbox,
} from './inboxes.ts';
import { PublishedEvents } from './published.tsx';
import { DeadLetterCount, EventBacklogCount, LIST_POLL_INTERVAL_MS } from './services.tsx';

const POLL_INTERVAL_MS = 5000;

/** One service: what it published, what it failed to receive, its subscribers and its hosts. */
export function ServiceDetail({ id, report }: { id: string; report: HealthReport | undefined }) {
  const loaded = useLoad(
    async (signal) =>
      await fetchAndAttachInbox(await callApi('GET /services/:id', { params: { id }, signal }), signal),
    [id],
    POLL_INTERVAL_MS,
  );
  // Dead letters have a card of their own.
  const findings = (report ? listFindings(report) : []).filter(
    ({ remedy, problem }) => remedy?.link === linkToView('events', id) && problem?.check !== 'dead_letters',
  );
  return (
    <>
      <Problems findings={findings} />
      <Await loaded={loaded} subject="this service">
        {(service) => (
          <div class="sheets sided">
            <div>
              {service.inbox && <DeadLetters service={id} count={service.inbox.dead_letters} />}
              <PublishedEvents service={id} isPublisher={service.types.length > 0 || !service.subscription} />
            </div>
            <div>
              {service.subscription && <Subscription {...service} />}
              {service.types.length > 0 && <Subscribers {...service} />}
              {service.types.length > 0 && <Types {...service} />}
              <Collections {...service} />
              <EnrolledHostsPanel service={id} />
            </div>
          </div>
        )}
      </Await>
    </>
  );
}

function Subscription(service: ServiceWithInbox) {
  const { subscription, inbox } = service;
  return (
    <Panel title="Subscription">
      <RecordFieldList
        rows={{
          Receives: subscription?.events.join(', '),
          Webhook: getOrigin(subscription?.webhook),
          Waiting: describeBacklog(service),
          'In delivery': inbox && formatNumber(inbox.unacknowledged),
          Delivered: inbox?.last_success_at && formatAgo(inbox.last_success_at),
          Paused: inbox?.paused_until && `until ${formatDateTime(inbox.paused_until)}`,
          'Last error': describeInboxError(service),
        }}
      />
    </Panel>
  );
}

/** A webhook's path or query may hold a credential. */
function getOrigin(url: string | undefined): string | undefined {
  return url !== undefined && URL.canParse(url) ? new URL(url).origin : undefined;
}

function Subscribers({ id, types, etag }: ServiceWithInbox) {
  const listMatchingPatterns = ({ subscription }: ServiceWithInbox) =>
    subscription?.events.filter((pattern) =>
      types.some(({ type }) => matchesEvent(pattern, { service: id, type })),
    ) ?? [];
  const loaded = useLoad(
    (signal) => readServices(signal, (subscriber) => listMatchingPatterns(subscriber).length > 0),
    [etag],
    LIST_POLL_INTERVAL_MS,
  );
  return (
    <Panel title="Subscribers" count={loaded.data?.length}>
      <Await loaded={loaded} subject="the subscribers">
        {(rows) =>
          rows.length === 0 ? (
            <p class="faint">
              {canReadEstate() ? 'No service' : 'None of your team’s services'} receives these events. To
              subscribe one, run <code>colonnade subscription set</code>.
            </p>
          ) : (
            <Table
              title="Subscribers"
              rows={rows}
              columns={{
                Service: (subscriber) => (
                  <>
                    <a href={linkToView('events', subscriber.id)}>{subscriber.id}</a>
                    <small class="below mono">{listMatchingPatterns(subscriber).join(', ')}</small>
                  </>
                ),
                Waiting: EventBacklogCount,
                'Dead letters': DeadLetterCount,
              }}
            />
          )
        }
      </Await>
    </Panel>
  );
}

function Collections({ collections = [] }: ServiceWithInbox) {
  if (collections.length === 0) return null;
  return (
    <Panel title="Reads the pillars of" count={collections.length}>
      <ul class="lines">
        {collections.map((id) => (
          <li key={id}>
            <a href={linkTo(['collections', id])}>{id}</a>
          </li>
        ))}
      </ul>
    </Panel>
  );
}

function Types({ types }: ServiceWithInbox) {
  return (
    <Panel title="Event types" count={types.length}>
      <ul class="lines">
        {types.map(({ type, schema }) => (
          <li key={type}>
            <code>{type}</code>{' '}
            <span class="faint">{schema === undefined ? 'any data' : 'has a schema'}</span>
          </li>
        ))}
      </ul>
    </Panel>
  );
}
