import { toIsoTime } from '@colonnade/contracts';
import {
  checkTaskTransition,
  type ImportedTaskDraft,
  isEndState,
  type TaskRecord,
} from '@colonnade/estate-store';
import { createFieldError } from '../estate/field-error.ts';
import { toIdentityBlockView, toStoredTokenDelivery } from '../tasks/identity-block.ts';
import {
  type ImportRecord,
  isUnchanged,
  type PlannedRecord,
  type PlanningContext,
  toDiffValues,
} from './planned-record.ts';

/** @throws ColonnadeError unprocessable (invalid JSON Schema) */
export async function planTemplate(
  { principal, lookup, schemas }: PlanningContext,
  input: ImportRecord<'template'>,
): Promise<PlannedRecord> {
  const { id, name, schema } = input;
  const existing = await lookup.getTemplate(id);
  const toView = (template: Pick<typeof input, 'name' | 'schema'>) => ({
    name: template.name,
    schema: template.schema,
  });
  const planned = {
    kind: 'template',
    key: id,
    stored: existing,
    ...toDiffValues(existing && toView(existing), toView(input)),
  } as const;
  if (isUnchanged(planned)) return { ...planned, change: undefined };
  await schemas.check(principal.rateKey, schema);
  const record = { id, name, schema };
  return { ...planned, change: { kind: 'template.put', expect: existing?.tick ?? 'absent', record } };
}

/**
 * A new task is imported as is, even if it has ended. For an existing task, only the state can change, and only
 * forward.
 * @throws ColonnadeError unprocessable | conflict (invalid state transition)
 */
export async function planTask(
  { lookup }: PlanningContext,
  input: ImportRecord<'task'>,
): Promise<PlannedRecord> {
  const existing = await lookup.getTask(input.id);
  const copy = toTaskCopy(input, existing);
  const planned = {
    kind: 'task',
    key: input.id,
    stored: existing,
    ...toDiffValues(existing && toTaskView(existing), toTaskView(copy)),
  } as const;
  if (isUnchanged(planned)) return { ...planned, change: undefined };
  if (existing === undefined) {
    const isLive = !isEndState(copy.state);
    if (isLive && (await lookup.getTemplate(copy.templateId)) === undefined) {
      throw createFieldError(
        'tpl_id',
        'no such template; it must be in the estate, or come before this record in the file',
      );
    }
    return { ...planned, change: { kind: 'task.copy', record: copy } };
  }
  if (existing.delivery !== copy.delivery)
    throw createFieldError('delivery', 'this field of a task cannot be changed by an import');
  const { state: _before, ended_at: _ended, ...before } = toTaskView(existing);
  for (const [field, value] of Object.entries(before)) {
    const newValue = toTaskView(copy)[field as keyof typeof before];
    if (JSON.stringify(newValue) !== JSON.stringify(value))
      throw createFieldError(field, 'this field of a task cannot be changed by an import');
  }
  if (existing.state === copy.state)
    throw createFieldError('ended_at', 'this field of a task cannot be changed by an import');
  checkTaskTransition(existing.state, copy.state);
  const { id, state } = copy;
  return { ...planned, change: { kind: 'task.setState', id, expectTick: existing.tick, state } };
}

function toTaskCopy(input: ImportRecord<'task'>, existing: TaskRecord | undefined): ImportedTaskDraft {
  const { id, tpl_id: templateId, state, minions = [], collections = [] } = input;
  if (minions.length + collections.length === 0)
    throw createFieldError('minions', 'a task needs a minion or a collection');
  const targets = minions.map((minion) => ({ master: minion.master, id: minion.minion_id }));
  assertNoDuplicates(
    'minions',
    targets.map((minion) => `${minion.master}/${minion.id}`),
  );
  assertNoDuplicates('collections', collections);
  const endedMs = parseTime(input.ended_at);
  const hasEnded = isEndState(state);
  if (endedMs !== undefined && !hasEnded)
    throw createFieldError('ended_at', `a task that is ${state} has not ended`);
  return {
    id,
    templateId,
    state,
    minions: targets,
    collections,
    ...toStoredTokenDelivery(input.delivery),
    expiresAtMs: parseTime(input.expires_at),
    endedAtMs: hasEnded ? (endedMs ?? existing?.endedAtMs ?? Date.now()) : undefined,
  };
}

function assertNoDuplicates(field: string, entries: readonly string[]): void {
  if (new Set(entries).size !== entries.length)
    throw createFieldError(field, 'the list contains a duplicate entry');
}

function parseTime(text: string | null | undefined): number | undefined {
  return text === null || text === undefined ? undefined : Date.parse(text);
}

/** Returns the task in the import file's format. */
function toTaskView(task: ImportedTaskDraft) {
  return {
    tpl_id: task.templateId,
    state: task.state,
    minions: task.minions.map((minion) => ({ master: minion.master, minion_id: minion.id })),
    collections: [...task.collections],
    ...toIdentityBlockView(task),
    expires_at: task.expiresAtMs === undefined ? null : toIsoTime(task.expiresAtMs),
    ended_at: task.endedAtMs === undefined ? null : toIsoTime(task.endedAtMs),
  };
}
