import { callApi, type ListItem } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { Await } from '../../components/states.tsx';
import { Panel } from '../../components/table.tsx';
import { formatAgo } from '../../lib/format.ts';
import { StatusBadge } from '../system/status-badge.tsx';
import type { BadgeStatus } from '../system/tone.ts';
import { LIST_POLL_INTERVAL_MS } from './services.tsx';

/** The hosts that may act as a service. Colonnade knows them only by their enrollments. */
export function EnrolledHostsPanel({ service: id }: { service: string }) {
  const loaded = useLoad(
    (signal) => callApi('GET /services/:id/enrolments', { params: { id }, signal }),
    [id],
    LIST_POLL_INTERVAL_MS,
  );
  return (
    <Panel title="Hosts" count={loaded.data?.items.length}>
      <Await loaded={loaded} subject="the hosts">
        {({ items }) =>
          items.length === 0 ? (
            <p class="faint">
              None. To add one, run <code>colonnade service enrol {id}</code>.
            </p>
          ) : (
            <ul class="lines">
              {items.map((enrollment) => (
                <li key={enrollment.id}>
                  <code>{enrollment.id}</code> <StatusBadge {...describeHost(enrollment)} />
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
  last_used_at: lastUsedAt,
  expires_at: expiresAt,
}: ListItem<'GET /services/:id/enrolments'>): BadgeStatus {
  if (lastUsedAt !== null) return { tone: 'working', text: `Enrolled, got a token ${formatAgo(lastUsedAt)}` };
  if (expiresAt === null) return { tone: 'unknown', text: 'No use recorded' };
  return Date.parse(expiresAt) < Date.now()
    ? { tone: 'absent', text: 'Expired unused' }
    : { tone: 'idle', text: 'Not enrolled yet' };
}
