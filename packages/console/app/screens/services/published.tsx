import { useState } from 'preact/hooks';
import { call, type Item } from '../../api/client.ts';
import { useLoad, usePages } from '../../api/load.ts';
import { mayEverywhere } from '../../api/rights.ts';
import { address } from '../../lib/address.ts';
import { useDebounced } from '../../lib/debounced.ts';
import { formatAgo, formatExact } from '../../lib/format.ts';
import { Button, Filter, Time } from '../../parts/controls.tsx';
import { Panel, Table } from '../../parts/sheet.tsx';
import { Await } from '../../parts/states.tsx';
import { attributeOf, EventDialog, EventName } from './event.tsx';

type Refusal = Item<'GET /services/:id/refusals'>;
type Props = { service: string; search: string };

const EVERY_MS = 10_000;
const REFUSALS_SHOWN = 5;
const REASONS: Partial<Record<Refusal['reason'], string>> = {
  not_an_event: 'Not a valid event',
  too_large: 'Too large',
  type_refused: 'Unknown type',
  schema_refused: 'Does not match its schema',
  hook_failed: 'Stored, but a hook failed',
};

/** The events that a service sent. Even one that only subscribes may have tried to publish, and been refused. */
export function Published({ service, isPublisher }: { service: string; isPublisher: boolean }) {
  const search = useDebounced(address.value.query.q?.trim() ?? '');
  if (!mayEverywhere('service:write')) {
    return (
      isPublisher && (
        <Panel title="Recent events">
          <p class="faint">Your role does not cover events. An admin can see the stored and refused ones.</p>
        </Panel>
      )
    );
  }
  return (
    <>
      {isPublisher && <Recent service={service} search={search} />}
      <Refused service={service} search={search} isOptional={!isPublisher} />
    </>
  );
}

function Recent({ service: id, search }: Props) {
  const loaded = usePages(
    (cursor, signal) =>
      call('GET /services/:id/events', {
        params: { id },
        query: { cursor, search: search || undefined },
        signal,
      }),
    [id, search],
    search ? undefined : EVERY_MS,
  );
  const [shown, setShown] = useState<Item<'GET /services/:id/events'>>();
  const none = search ? `No stored event matches${loaded.more ? ' so far' : ''}.` : 'None are stored.';
  return (
    <Panel title="Recent events" tools={<Filter label="Find by ID, type or subject" />}>
      <Await loaded={loaded} what="the events">
        {(rows) =>
          rows.length === 0 ? (
            <p class="faint">{none}</p>
          ) : (
            <Table
              title="Recent events"
              rows={rows}
              columns={{
                Event: (one) => <EventName event={one.event} onOpen={() => setShown(one)} />,
                Subject: (one) => attributeOf(one.event, 'subject'),
                Stored: (one) => <Time at={one.stored_at} format={formatAgo} />,
              }}
            />
          )
        }
      </Await>
      {loaded.more && <Button onClick={loaded.more}>Look further back</Button>}
      {shown && (
        <EventDialog
          event={shown.event}
          facts={{ Stored: formatExact(shown.stored_at), Number: String(shown.number) }}
          onClose={() => setShown(undefined)}
        />
      )}
    </Panel>
  );
}

function Refused({ service: id, search, isOptional }: Props & { isOptional: boolean }) {
  const loaded = useLoad(
    (signal) => call('GET /services/:id/refusals', { params: { id }, signal }),
    [id],
    EVERY_MS,
  );
  const [shown, setShown] = useState<Refusal>();
  const [limit, setLimit] = useState(REFUSALS_SHOWN);
  const rows = (loaded.data?.items ?? []).filter(({ event }) =>
    ['id', 'type', 'subject'].some((name) =>
      attributeOf(event, name).toLowerCase().includes(search.toLowerCase()),
    ),
  );
  if (isOptional && rows.length === 0) return null;
  return (
    <Panel title="Refused events" count={rows.length}>
      <Await loaded={loaded} what="the refused events">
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
                Event: (one) => <EventName event={one.event} onOpen={() => setShown(one)} />,
                Reason,
                When: (one) => <Time at={one.at} format={formatAgo} />,
              }}
            />
          )
        }
      </Await>
      {rows.length > limit && <Button onClick={() => setLimit(Number.POSITIVE_INFINITY)}>Show all</Button>}
      {shown && (
        <EventDialog
          event={shown.event}
          facts={{ When: formatExact(shown.at), Reason: shown.detail, 'Audit-ID': shown.audit_id }}
          onClose={() => setShown(undefined)}
        />
      )}
    </Panel>
  );
}

function Reason({ reason, detail, number }: Refusal) {
  return (
    <div>
      <b class="urgent">{REASONS[reason] ?? reason}</b>
      <span class="below">{detail}</span>
      {number !== undefined && <code class="below">colonnade events retry-hooks {number}</code>}
    </div>
  );
}
