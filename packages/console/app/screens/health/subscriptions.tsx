import { call } from '../../api/client.ts';
import { readPages, useLoad } from '../../api/load.ts';
import { formatAgo, formatNumber } from '../../lib/format.ts';
import { Sheet } from '../../parts/sheet.tsx';

const EVERY_MS = 30_000;

/** Lists the services that receive events and how far behind each one is. Renders nothing if there are none. */
export function Subscriptions() {
  const { data = [], error } = useLoad(readSubscriptions, [], EVERY_MS);
  if (data.length === 0 && error === undefined) return null;
  return (
    <div class="sheets">
      <Sheet
        title="Subscriptions"
        rows={data}
        empty={`Could not load the subscriptions: ${error?.message}.`}
        columns={{
          Service: (one) => one.id,
          Receives: (one) => <code>{one.events.join(', ')}</code>,
          Waiting: (one) =>
            one.is_full ? (
              <b class="urgent">{formatNumber(waitingOf(one))}, inbox full</b>
            ) : (
              formatNumber(waitingOf(one))
            ),
          'Dead letters': (one) =>
            one.dead_letters > 0 ? <b class="urgent">{formatNumber(one.dead_letters)}</b> : 'none',
          'Last error': (one) =>
            one.last_error_at ? `${one.last_error} (${formatAgo(one.last_error_at)})` : 'none',
        }}
      />
    </div>
  );
}

/** During an upgrade, an older pillar-api counts only the events in the inbox. */
function waitingOf(one: { waiting: number; waiting_in_streams?: number }): number {
  return one.waiting + (one.waiting_in_streams ?? 0);
}

async function readSubscriptions(signal: AbortSignal) {
  const services = await readPages((cursor) => call('GET /services', { query: { cursor }, signal }));
  const read = async ({ id }: { id: string }) => ({
    id,
    ...(await call('GET /services/:id/subscription', { params: { id }, signal })),
  });
  return await Promise.all(services.filter(({ subscription }) => subscription).map(read));
}
