import { call, type Item } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { formatAgo } from '../../lib/format.ts';
import { Panel } from '../../parts/sheet.tsx';
import { Await } from '../../parts/states.tsx';
import { State } from '../system/state.tsx';
import type { Status } from '../system/tone.ts';
import { LIST_EVERY_MS } from './services.tsx';

/** The hosts that may act as a service. Colonnade knows them only by their enrollments. */
export function Hosts({ service: id }: { service: string }) {
  const loaded = useLoad(
    (signal) => call('GET /services/:id/enrolments', { params: { id }, signal }),
    [id],
    LIST_EVERY_MS,
  );
  return (
    <Panel title="Hosts" count={loaded.data?.items.length}>
      <Await loaded={loaded} what="the hosts">
        {({ items }) =>
          items.length === 0 ? (
            <p class="faint">
              None. To add one, run <code>colonnade service enrol {id}</code>.
            </p>
          ) : (
            <ul class="lines">
              {items.map((one) => (
                <li key={one.id}>
                  <code>{one.id}</code> <State {...describeHost(one)} />
                </li>
              ))}
            </ul>
          )
        }
      </Await>
    </Panel>
  );
}

function describeHost({
  last_used_at: used,
  expires_at: expires,
}: Item<'GET /services/:id/enrolments'>): Status {
  if (used !== null) return { tone: 'working', text: `Enrolled, got a token ${formatAgo(used)}` };
  if (expires === null) return { tone: 'unknown', text: 'No use recorded' };
  return Date.parse(expires) < Date.now()
    ? { tone: 'absent', text: 'Expired unused' }
    : { tone: 'idle', text: 'Not enrolled yet' };
}
