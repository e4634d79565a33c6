import type { PillarView } from '@colonnade/contracts';
import { formatName } from '@colonnade/value/json';
import { type ApiResponse, callApi } from '../../api/client.ts';
import { PAGE_SIZE, readPages, useLoad } from '../../api/load.ts';
import { readTask } from '../../api/permissions.ts';
import { CopyButton } from '../../components/copy.tsx';
import { RecordFieldList } from '../../components/modal.tsx';
import { RevealableSecret } from '../../components/secret.tsx';
import { Await } from '../../components/states.tsx';
import { Panel, TableCard } from '../../components/table.tsx';
import { ValueView } from '../../components/value-view.tsx';
import { formatDateTime } from '../../lib/format.ts';
import { linkTo } from '../../lib/router.ts';
import { isWholeSecret } from '../../lib/values.ts';
import { ReferenceTargets } from '../pillar/pillar.tsx';
import { SystemFrame } from './frame.tsx';
import { TASK_POLL_INTERVAL_MS, TaskStateBadge } from './tasks.tsx';

type Task = ApiResponse<'GET /tasks/:task_id'>;

/** One task: the values that it gives, the minions that get them, and the pillarenv to ask for. */
export function TaskDetail({ id }: { id: string }) {
  const loaded = useLoad((signal) => readTask(id, signal), [id], TASK_POLL_INTERVAL_MS);
  return (
    <SystemFrame view="tasks" item={formatName(loaded.data?.tpl_id ?? '…')}>
      <Await loaded={loaded} subject="this task">
        {(task) => (
          <div class="sheets sided">
            <div>
              <Pillars {...task} />
              {task.live && <Pillarenv text={`auto,${task.pillarenv}`} />}
            </div>
            <div>
              <Panel title="Task" tools={<TaskStateBadge {...task} />}>
                <RecordFieldList
                  rows={{
                    ID: task.id,
                    'Created by': task.created_by,
                    Created: formatDateTime(task.created_at),
                    Expires: task.expires_at ? formatDateTime(task.expires_at) : undefined,
                    Ended: task.ended_at ? formatDateTime(task.ended_at) : undefined,
                  }}
                />
              </Panel>
              <TaskTargets {...task} />
            </div>
          </div>
        )}
      </Await>
    </SystemFrame>
  );
}

function Pillars({ pillarenv, live }: Task) {
  const body = { scopes: [pillarenv], limit: BigInt(PAGE_SIZE) };
  const loaded = useLoad(
    (signal) => readPages((cursor) => callApi('POST /pillars/search', { body: { ...body, cursor }, signal })),
    [pillarenv],
    TASK_POLL_INTERVAL_MS,
  );
  return (
    <Panel title={live ? 'What it gives' : 'What it gave'}>
      {!live && <p class="faint">The task is over, so its pillars are no longer served.</p>}
      <Await loaded={loaded} subject="the task’s pillars">
        {(pillars) =>
          pillars.length === 0 ? (
            <p class="faint">It has no pillars.</p>
          ) : (
            <dl class="given">
              {pillars
                .toSorted((a, b) => a.name.localeCompare(b.name))
                .map((pillar) => (
                  <TaskPillar key={pillar.etag} pillar={pillar} />
                ))}
            </dl>
          )
        }
      </Await>
    </Panel>
  );
}

function TaskPillar({ pillar }: { pillar: PillarView }) {
  const { pid, name, hidden } = pillar;
  return (
    <div>
      <dt>
        <a class="mono" href={linkTo(['pillars', pid])}>
          {formatName(name)}
        </a>{' '}
        {hidden && <small class="kind">hidden</small>}
      </dt>
      <dd>
        {isWholeSecret(pillar) ? (
          <RevealableSecret pid={pid} pillar={pillar} />
        ) : (
          <ValueView
            holder={pillar}
            pid={pid}
            findPillar={() => pillar}
            linkTarget={(target) => <ReferenceTargets {...target} />}
          />
        )}
      </dd>
    </div>
  );
}

function Pillarenv({ text }: { text: string }) {
  return (
    <Panel title="Pillarenv">
      <p class="faint">A Salt job that uses it gets these values on top of the minion’s own pillars.</p>
      <div class="row">
        <code class="command">{text}</code>
        <CopyButton label="Copy the pillarenv" text={() => text} />
      </div>
    </Panel>
  );
}

function TaskTargets({ collections, minions }: Task) {
  return (
    <TableCard
      title="For"
      rows={[
        ...collections.map((name) => ({ name, kind: 'collection', path: ['collections', name] })),
        ...minions.map(({ master, minion_id: name }) => ({
          name,
          kind: `minion on ${master}`,
          path: ['minions', master, name],
        })),
      ]}
      columns={{
        Name: (target) => <a href={linkTo(target.path)}>{formatName(target.name)}</a>,
        Kind: (target) => target.kind,
      }}
    />
  );
}
