import type { ListResponseItem, OperationResponse } from '@colonnade/api-client';
import { valueToYaml } from '@colonnade/value';
import type { Session } from '../session.ts';
import {
  awaitOptionalDetails,
  type RecordDescription,
  undefinedIfEmpty,
} from '../terminal/record-description.ts';
import { formatPillarValue } from '../terminal/results.ts';
import { formatAgeAndTime } from '../terminal/times.ts';

type Task = OperationResponse<'GET /tasks/:task_id'>;
type Template =
  | OperationResponse<'GET /tasks/templates/:tpl_id'>
  | OperationResponse<'GET /tasks/template/:tpl_id/with-defaults'>;

const OMISSION_REASONS = {
  no_property: 'the schema has no such property',
  breaks_schema: 'the schema refuses its value',
  other_branch: 'it belongs to another branch of the schema',
};

export function formatTaskState({ state, live, ended_at }: ListResponseItem<'GET /tasks'>): string {
  return live || ended_at !== null ? state : 'expired';
}

export async function describeTask(task: Task, session: Session): Promise<RecordDescription> {
  const values = await readValues(session, task);
  return {
    fields: {
      task: task.id,
      state: formatTaskState(task),
      template: task.tpl_id,
      minions: undefinedIfEmpty(task.minions.map(({ master, minion_id }) => `${master}/${minion_id}`)),
      collections: undefinedIfEmpty(task.collections),
      // Without `auto`, a minion would get the task's pillars instead of its own.
      pillarenv: `auto,${task.pillarenv}`,
      identity: task.identity_block,
      created: formatAgeAndTime(task.created_at, task.created_by),
      expires: task.ended_at === null ? formatAgeAndTime(task.expires_at) : undefined,
      ended: formatAgeAndTime(task.ended_at, task.updated_by),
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
  const taskPillars = await awaitOptionalDetails(out, 'its values', request);
  return new Map(taskPillars?.map((pillar) => [pillar.pid, formatPillarValue(pillar)]));
}

export function describeTemplate(template: Template): RecordDescription {
  const { id, name, schema } = template;
  const extraFields =
    'applied' in template
      ? {
          'your defaults': template.applied,
          'your secrets': undefinedIfEmpty(template.secrets),
          'left out': undefinedIfEmpty(
            template.left_out.map((omission) => `${omission.name} (${OMISSION_REASONS[omission.reason]})`),
          ),
        }
      : { changed: formatAgeAndTime(template.updated_at, template.updated_by) };
  return {
    fields: { template: id, name: name === id ? undefined : name, ...extraFields },
    blocks: { schema: valueToYaml(schema) },
  };
}
