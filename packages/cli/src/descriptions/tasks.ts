import type { Answer, Item } from '@colonnade/api-client';
import { valueToYaml } from '@colonnade/value';
import type { Session } from '../session.ts';
import { valueText } from '../terminal/answers.ts';
import { type Description, ifAny, readDetails } from '../terminal/description.ts';
import { timeText } from '../terminal/times.ts';

type Task = Answer<'GET /tasks/:task_id'>;
type Template = Answer<'GET /tasks/templates/:tpl_id'> | Answer<'GET /tasks/template/:tpl_id/with-defaults'>;

const OMISSION_REASONS = {
  no_property: 'the schema has no such property',
  breaks_schema: 'the schema refuses its value',
  other_branch: 'it belongs to another branch of the schema',
};

export function taskStateText({ state, live, ended_at }: Item<'GET /tasks'>): string {
  return live || ended_at !== null ? state : 'expired';
}

export async function describeTask(task: Task, session: Session): Promise<Description> {
  const values = await readValues(session, task);
  return {
    fields: {
      task: task.id,
      state: taskStateText(task),
      template: task.tpl_id,
      minions: ifAny(task.minions.map(({ master, minion_id }) => `${master}/${minion_id}`)),
      collections: ifAny(task.collections),
      // Without `auto`, a minion would get the task's pillars instead of its own.
      pillarenv: `auto,${task.pillarenv}`,
      identity: task.identity_block,
      created: timeText(task.created_at, task.created_by),
      expires: task.ended_at === null ? timeText(task.expires_at) : undefined,
      ended: timeText(task.ended_at, task.updated_by),
    },
    tables: [
      task.pillars.map(({ pid, name, is_secret }) => ({
        PILLAR: name,
        VALUE: is_secret ? '(secret)' : values.get(pid),
      })),
    ],
  };
}

async function readValues(
  { api, out }: Session,
  { id, pillarenv, pillars }: Task,
): Promise<Map<string, string>> {
  if (pillars.every(({ is_secret }) => is_secret)) return new Map();
  const request = api().readAll('GET /pillars/for-target', { tgt_type: 'task', tgt_id: id, pillarenv });
  const taskPillars = await readDetails(out, 'its values', request);
  return new Map(taskPillars?.map((pillar) => [pillar.pid, valueText(pillar)]));
}

export function describeTemplate(template: Template): Description {
  const { id, name, schema } = template;
  const extraFields =
    'applied' in template
      ? {
          'your defaults': template.applied,
          'your secrets': ifAny(template.secrets),
          'left out': ifAny(
            template.left_out.map((omission) => `${omission.name} (${OMISSION_REASONS[omission.reason]})`),
          ),
        }
      : { changed: timeText(template.updated_at, template.updated_by) };
  return {
    fields: { template: id, name: name === id ? undefined : name, ...extraFields },
    blocks: { schema: valueToYaml(schema) },
  };
}
