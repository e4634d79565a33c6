import { formatShortList } from '@colonnade/contracts/short-list';
import { formatName } from '@colonnade/value/json';
import { callApi, type ListItem } from '../../api/client.ts';
import { usePages } from '../../api/load.ts';
import { FilterInput, Time, ViewFilterChip } from '../../components/controls.tsx';
import { PagedTable } from '../../components/table.tsx';
import { useDebounced } from '../../lib/debounced.ts';
import { formatCount } from '../../lib/format.ts';
import { route } from '../../lib/router.ts';
import { StatusBadge } from './status-badge.tsx';
import type { BadgeStatus } from './tone.ts';
import { linkToView } from './views.ts';

type Task = ListItem<'GET /tasks'>;

export const TASK_POLL_INTERVAL_MS = 15_000;
const TASK_PAGE_SIZE = '50';
const STATES: Record<Task['state'], BadgeStatus> = {
  created: { tone: 'idle', text: 'Created' },
  running: { tone: 'busy', text: 'Running' },
  succeeded: { tone: 'working', text: 'Succeeded' },
  failed: { tone: 'failing', text: 'Failed' },
  cancelled: { tone: 'absent', text: 'Canceled' },
};

export function Tasks() {
  const { show, q = '' } = route.value.query;
  const search = useDebounced(q.trim()) || undefined;
  const state = (Object.keys(STATES) as Task['state'][]).find((candidate) => candidate === show);
  const expired = show === 'expired' ? 'true' : state && 'false';
  const filter = { state, expired, search, order: 'newest', limit: TASK_PAGE_SIZE } as const;
  const tasks = usePages(
    (cursor, signal) => callApi('GET /tasks', { query: { ...filter, cursor }, signal }),
    [show, search],
    TASK_POLL_INTERVAL_MS,
  );
  const emptyMessage = (
    <>
      No tasks yet. A task gives some minions extra pillars for one job. To create one, run{' '}
      <code>colonnade task create TEMPLATE</code>.
    </>
  );
  return (
    <>
      <div class="row above">
        <ViewFilterChip label="All" />
        {Object.entries(STATES).map(([id, { text }]) => (
          <ViewFilterChip key={id} id={id} label={text} />
        ))}
        <ViewFilterChip id="expired" label="Expired" />
        <FilterInput label="Find by ID, template, user or target" />
      </div>
      <div class="sheets single">
        <section class="sheet">
          <h2>{tasks.data && !tasks.loadMore ? formatCount(tasks.data.length, 'task') : 'Newest tasks'}</h2>
          <PagedTable
            title="Tasks"
            noun="task"
            pages={tasks}
            isFiltered={search !== undefined}
            empty={expired ? 'No task is in this state.' : emptyMessage}
            columns={{
              Template: (task) => <a href={linkToView('tasks', task.id)}>{formatName(task.tpl_id)}</a>,
              ID: (task) => <code>{task.id}</code>,
              State: (task) => <TaskStateBadge {...task} />,
              For: describeTargets,
              'Created by': (task) => formatName(task.created_by),
              Created: (task) => <Time at={task.created_at} />,
              Expires: ({ live, expires_at: expiresAt }) => live && expiresAt && <Time at={expiresAt} />,
            }}
          />
        </section>
      </div>
    </>
  );
}

/** A task that has expired keeps its last state, although its pillars are no longer served. */
export function TaskStateBadge({ state, live, ended_at }: Task) {
  return !live && ended_at === null ? (
    <StatusBadge tone="absent" text="Expired" />
  ) : (
    <StatusBadge {...STATES[state]} />
  );
}

function describeTargets({ minions, collections }: Task): string {
  const names = [...collections, ...minions.map(({ minion_id }) => minion_id)].map(formatName);
  return formatShortList(names, names.length > 3 ? 2 : 3);
}
