import { formatShortList } from '@colonnade/contracts/short-list';
import { formatName } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { callApi, type ListItem } from '../../api/client.ts';
import { useLoad, usePages } from '../../api/load.ts';
import { hasServicePermission } from '../../api/permissions.ts';
import { Button, FilterInput, Time } from '../../components/controls.tsx';
import { Await } from '../../components/states.tsx';
import { PagedTable, Panel, Table } from '../../components/table.tsx';
import { useDebounced } from '../../lib/debounced.ts';
import { formatAgo, formatDateTime } from '../../lib/format.ts';
import { route } from '../../lib/router.ts';
import { EventDialog, formatEventAttribute, OpenEventButton } from './event.tsx';
import { describeServiceManagers } from './inboxes.ts';

type RefusedEvent = ListItem<'GET /services/:id/refusals'>;
type Props = { service: string; search: string };

const POLL_INTERVAL_MS = 10_000;
const SEARCH_LABEL = 'Find by ID, type or subject';
const INITIAL_REFUSAL_LIMIT = 5;
const REASON_LABELS: Partial<Record<RefusedEvent['reason'], string>> = {
  not_an_event: 'Not a valid event',
  too_large: 'Too large',
  type_refused: 'Unknown type',
  schema_refused: 'Does not match its schema',
  id_reused: 'ID of a different event',
  option_refused: 'Unsupported JetStream option',
  hook_failed: 'Stored, but a hook failed',
};

/** The events that a service sent. Even one that only subscribes may have tried to publish, and been refused. */
export function PublishedEvents({ service, isPublisher }: { service: string; isPublisher: boolean }) {
  const search = useDebounced(route.value.query.q?.trim() ?? '');
  if (!hasServicePermission('service:write', service)) {
    return (
      isPublisher && (
        <Panel title="Recent events">
          <p class="faint">
            Your role does not cover events. {describeServiceManagers(service)} can see the stored and refused
            ones.
          </p>
        </Panel>
      )
    );
  }
  return (
    <>
      {isPublisher && <RecentEvents service={service} search={search} />}
      <RefusedEvents service={service} search={search} isOptional={!isPublisher} />
    </>
  );
}

function RecentEvents({ service: id, search }: Props) {
  const loaded = usePages(
    (cursor, signal) =>
      callApi('GET /services/:id/events', {
        params: { id },
        query: { cursor, search: search || undefined },
        signal,
      }),
    [id, search],
    search ? undefined : POLL_INTERVAL_MS,
  );
  const [selected, setSelected] = useState<ListItem<'GET /services/:id/events'>>();
  return (
    <Panel title="Recent events" tools={<FilterInput label={SEARCH_LABEL} />}>
      <PagedTable
        title="Recent events"
        noun="stored event"
        pages={loaded}
        isFiltered={search !== ''}
        empty="None are stored."
        columns={{
          Event: (row) => <OpenEventButton event={row.event} onOpen={() => setSelected(row)} />,
          Subject: (row) => formatEventAttribute(row.event, 'subject'),
          Stored: (row) => <Time at={row.stored_at} format={formatAgo} />,
        }}
      />
      {selected && (
        <EventDialog
          event={selected.event}
          facts={{ Stored: formatDateTime(selected.stored_at), Number: String(selected.number) }}
          onClose={() => setSelected(undefined)}
        />
      )}
    </Panel>
  );
}

function RefusedEvents({ service: id, search, isOptional }: Props & { isOptional: boolean }) {
  const loaded = useLoad(
    (signal) => callApi('GET /services/:id/refusals', { params: { id }, signal }),
    [id],
    POLL_INTERVAL_MS,
  );
  const [selected, setSelected] = useState<RefusedEvent>();
  const [limit, setLimit] = useState(INITIAL_REFUSAL_LIMIT);
  const rows = (loaded.data?.items ?? []).filter(({ event, batch_ids: batchIds = [] }) =>
    [...['id', 'type', 'subject'].map((name) => formatEventAttribute(event, name)), ...batchIds].some(
      (text) => text.toLowerCase().includes(search.toLowerCase()),
    ),
  );
  if (isOptional && rows.length === 0) return null;
  return (
    <Panel title="Refused events" count={rows.length}>
      <Await loaded={loaded} subject="the refused events">
        {() =>
          rows.length === 0 ? (
            <p class="faint">
              {search ? 'No refused event matches.' : 'None were refused for their type, size or content.'}
            </p>
          ) : (
            <Table
              title="Refused events"
              rows={rows.slice(0, limit)}
              columns={{
                Event: (refusal) => (
                  <OpenEventButton event={refusal.event} onOpen={() => setSelected(refusal)} />
                ),
                Reason,
                When: (refusal) => <Time at={refusal.at} format={formatAgo} />,
              }}
            />
          )
        }
      </Await>
      {loaded.data?.is_cut && <p class="faint">Only the latest 50 are kept, so older ones are missing.</p>}
      {rows.length > limit && <Button onClick={() => setLimit(Number.POSITIVE_INFINITY)}>Show all</Button>}
      {selected && (
        <EventDialog
          event={selected.event}
          facts={{
            When: formatDateTime(selected.at),
            Reason: selected.detail,
            'Its batch': selected.batch_ids?.join(', '),
            'Audit-ID': selected.audit_id,
          }}
          onClose={() => setSelected(undefined)}
        />
      )}
    </Panel>
  );
}

function Reason({ reason, detail, number, batch_ids: batchIds }: RefusedEvent) {
  return (
    <div>
      <b class="urgent">{REASON_LABELS[reason] ?? reason}</b>
      <span class="below">{detail}</span>
      {batchIds && (
        <span class="below">
          Its whole batch was refused: {formatShortList(batchIds.map(formatName), 5)}.
        </span>
      )}
      {number !== undefined && <code class="below">colonnade events retry-hooks {number}</code>}
    </div>
  );
}
