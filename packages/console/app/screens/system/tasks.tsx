import { showName } from '@colonnade/value/json';
import { call, type Item } from '../../api/client.ts';
import { PAGE_ROWS, useLoad } from '../../api/load.ts';
import { address, linkTo } from '../../lib/address.ts';
import { formatCount, formatExact } from '../../lib/format.ts';
import { Chip, Time } from '../../parts/controls.tsx';
import { Details } from '../../parts/modal.tsx';
import { Sheet } from '../../parts/sheet.tsx';
import { Await } from '../../parts/states.tsx';
import { State } from './state.tsx';
import type { Status } from './tone.ts';
import { linkToView } from './views.ts';

type Task = Item<'GET /tasks'>;

const EVERY_MS = 15_000;
const STATES: Record<Task['state'], Status> = {
  created: { tone: 'idle', text: 'Created' },
  running: { tone: 'busy', text: 'Running' },
  succeeded: { tone: 'working', text: 'Succeeded' },
  failed: { tone: 'failing', text: 'Failed' },
  cancelled: { tone: 'absent', text: 'Canceled' },
};

export function Tasks() {
  const state = (Object.keys(STATES) as Task['state'][]).find((one) => one === address.value.query.show);
  const tasks = useLoad(
    (signal) => call('GET /tasks', { query: { state, limit: PAGE_ROWS }, signal }),
    [state],
    EVERY_MS,
  );
  const none = (
    <>
      No tasks yet. A task gives some minions extra pillars for one job. To create one, run{' '}
      <code>colonnade task create TEMPLATE</code>.
    </>
  );
  return (
    <>
      <div class="row above">
        <Chip label="All" />
        {Object.entries(STATES).map(([id, { text }]) => (
          <Chip key={id} id={id} label={text} />
        ))}
      </div>
      <Await loaded={tasks} what="the tasks">
        {({ items, next_cursor }) => (
          <div class="sheets single">
            {next_cursor && (
              <p class="alarm">
                Only the oldest {PAGE_ROWS} tasks are listed. Choose a state, or run{' '}
                <code>colonnade task list</code>.
              </p>
            )}
            <Sheet
              title={formatCount(items.length, 'task')}
              rows={items.toReversed()}
              empty={state ? 'No task is in this state.' : none}
              columns={{
                Template: (one) => <a href={linkToView('tasks', one.id)}>{showName(one.tpl_id)}</a>,
                State: (one) => <TaskState {...one} />,
                For: describeTargets,
                'Created by': (one) => showName(one.created_by),
                Created: (one) => <Time at={one.created_at} />,
                Expires: ({ live, expires_at: at }) => live && at && <Time at={at} />,
              }}
            />
          </div>
        )}
      </Await>
    </>
  );
}

/** One task, with its minions and the names of its pillars. */
export function TaskDetail({ id }: { id: string }) {
  const loaded = useLoad(
    (signal) => call('GET /tasks/:task_id', { params: { task_id: id }, signal }),
    [id],
    EVERY_MS,
  );
  return (
    <Await loaded={loaded} what="this task">
      {(task) => (
        <div class="sheets">
          <section class="sheet">
            <h2>
              {showName(task.tpl_id)} <TaskState {...task} />
            </h2>
            <Details
              rows={{
                ID: task.id,
                Pillarenv: task.live
                  ? `auto,${task.pillarenv}`
                  : 'none, because its pillars are no longer served',
                Created: `${formatExact(task.created_at)} by ${task.created_by}`,
                Expires: task.expires_at ? formatExact(task.expires_at) : undefined,
                Ended: task.ended_at ? formatExact(task.ended_at) : undefined,
              }}
            />
          </section>
          <Sheet
            title="Pillars"
            rows={task.pillars}
            columns={{
              Name: (one) => <a href={linkTo(['pillars', one.pid])}>{showName(one.name)}</a>,
              Kind: (one) => (one.is_secret ? 'secret' : 'plain'),
            }}
          />
          <Sheet
            title="For"
            rows={[
              ...task.collections.map((name) => ({ name, kind: 'collection', path: ['collections', name] })),
              ...task.minions.map(({ master, minion_id: name }) => ({
                name,
                kind: `minion on ${master}`,
                path: ['minions', master, name],
              })),
            ]}
            columns={{
              Name: (one) => <a href={linkTo(one.path)}>{showName(one.name)}</a>,
              Kind: (one) => one.kind,
            }}
          />
        </div>
      )}
    </Await>
  );
}

/** A task that has expired keeps its last state, although its pillars are no longer served. */
function TaskState({ state, live, ended_at }: Task) {
  return !live && ended_at === null ? <State tone="absent" text="Expired" /> : <State {...STATES[state]} />;
}

function describeTargets({ minions, collections }: Task): string {
  const names = [...collections, ...minions.map(({ minion_id }) => minion_id)].map(showName);
  return names.length > 3 ? `${names.slice(0, 2).join(', ')} and ${names.length - 2} more` : names.join(', ');
}
