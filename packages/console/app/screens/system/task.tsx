import type { PillarView } from '@colonnade/contracts';
import { showName } from '@colonnade/value/json';
import { type Answer, call } from '../../api/client.ts';
import { PAGE_ROWS, readPages, useLoad } from '../../api/load.ts';
import { linkTo } from '../../lib/address.ts';
import { formatExact } from '../../lib/format.ts';
import { isWholeSecret } from '../../lib/values.ts';
import { CopyButton } from '../../parts/copy.tsx';
import { Details } from '../../parts/modal.tsx';
import { Secret } from '../../parts/secret.tsx';
import { Panel, Sheet } from '../../parts/sheet.tsx';
import { Await } from '../../parts/states.tsx';
import { WholeValue } from '../../parts/whole-value.tsx';
import { Targets } from '../pillar/pillar.tsx';
import { SystemFrame } from './frame.tsx';
import { EVERY_MS, TaskState } from './tasks.tsx';

type Task = Answer<'GET /tasks/:task_id'>;

/** One task: the values that it gives, the minions that get them, and the pillarenv to ask for. */
export function TaskDetail({ id }: { id: string }) {
  const loaded = useLoad(
    (signal) => call('GET /tasks/:task_id', { params: { task_id: id }, signal }),
    [id],
    EVERY_MS,
  );
  return (
    <SystemFrame view="tasks" item={showName(loaded.data?.tpl_id ?? '…')}>
      <Await loaded={loaded} what="this task">
        {(task) => (
          <div class="sheets sided">
            <div>
              <Pillars {...task} />
              {task.live && <Pillarenv text={`auto,${task.pillarenv}`} />}
            </div>
            <div>
              <Panel title="Task" tools={<TaskState {...task} />}>
                <Details
                  rows={{
                    ID: task.id,
                    'Created by': task.created_by,
                    Created: formatExact(task.created_at),
                    Expires: task.expires_at ? formatExact(task.expires_at) : undefined,
                    Ended: task.ended_at ? formatExact(task.ended_at) : undefined,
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
  const body = { scopes: [pillarenv], limit: BigInt(PAGE_ROWS) };
  const loaded = useLoad(
    (signal) => readPages((cursor) => call('POST /pillars/search', { body: { ...body, cursor }, signal })),
    [pillarenv],
    EVERY_MS,
  );
  return (
    <Panel title={live ? 'What it gives' : 'What it gave'}>
      {!live && <p class="faint">The task is over, so its pillars are no longer served.</p>}
      <Await loaded={loaded} what="the task’s pillars">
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
          {showName(name)}
        </a>{' '}
        {hidden && <small class="kind">hidden</small>}
      </dt>
      <dd>
        {isWholeSecret(pillar) ? (
          <Secret pid={pid} place={pillar} />
        ) : (
          <WholeValue
            holder={pillar}
            pid={pid}
            placeOf={() => pillar}
            linkTarget={(target) => <Targets {...target} />}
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
    <Sheet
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
        Name: (target) => <a href={linkTo(target.path)}>{showName(target.name)}</a>,
        Kind: (target) => target.kind,
      }}
    />
  );
}
