import { checkNextState, isEndState, type TaskCopy, type TaskRecord } from '@colonnade/estate-store';
import { refuse } from '../estate/refuse.ts';
import { viewTime } from '../estate/view-fields.ts';
import { storeDelivery, viewIdentityBlock } from '../tasks/identity-block.ts';
import { isUnchanged, type Of, type Planned, type Planning, shown } from './planned.ts';

/** @throws ColonnadeError unprocessable (invalid JSON Schema) */
export async function planTemplate(
  { principal, lookup, schemas }: Planning,
  input: Of<'template'>,
): Promise<Planned> {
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
    ...shown(existing && toView(existing), toView(input)),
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
export async function planTask({ lookup }: Planning, input: Of<'task'>): Promise<Planned> {
  const existing = await lookup.getTask(input.id);
  const copy = toTaskCopy(input, existing);
  const planned = {
    kind: 'task',
    key: input.id,
    stored: existing,
    ...shown(existing && toTaskView(existing), toTaskView(copy)),
  } as const;
  if (isUnchanged(planned)) return { ...planned, change: undefined };
  if (existing === undefined) {
    const isLive = !isEndState(copy.state);
    if (isLive && (await lookup.getTemplate(copy.templateId)) === undefined) {
      throw refuse(
        'tpl_id',
        'no such template; it must be in the estate, or come before this record in the file',
      );
    }
    return { ...planned, change: { kind: 'task.copy', record: copy } };
  }
  if (existing.delivery !== copy.delivery)
    throw refuse('delivery', 'this field of a task cannot be changed by an import');
  const { state: _before, ended_at: _ended, ...before } = toTaskView(existing);
  for (const [field, value] of Object.entries(before)) {
    const newValue = toTaskView(copy)[field as keyof typeof before];
    if (JSON.stringify(newValue) !== JSON.stringify(value))
      throw refuse(field, 'this field of a task cannot be changed by an import');
  }
  if (existing.state === copy.state)
    throw refuse('ended_at', 'this field of a task cannot be changed by an import');
  checkNextState(existing.state, copy.state);
  const { id, state } = copy;
  return { ...planned, change: { kind: 'task.setState', id, expectTick: existing.tick, state } };
}

function toTaskCopy(input: Of<'task'>, existing: TaskRecord | undefined): TaskCopy {
  const { id, tpl_id: templateId, state, minions = [], collections = [] } = input;
  if (minions.length + collections.length === 0)
    throw refuse('minions', 'a task needs a minion or a collection');
  const targets = minions.map((minion) => ({ master: minion.master, id: minion.minion_id }));
  assertNoDuplicates(
    'minions',
    targets.map((minion) => `${minion.master}/${minion.id}`),
  );
  assertNoDuplicates('collections', collections);
  const endedMs = parseTime(input.ended_at);
  const hasEnded = isEndState(state);
  if (endedMs !== undefined && !hasEnded) throw refuse('ended_at', `a task that is ${state} has not ended`);
  return {
    id,
    templateId,
    state,
    minions: targets,
    collections,
    ...storeDelivery(input.delivery),
    expiresAtMs: parseTime(input.expires_at),
    endedAtMs: hasEnded ? (endedMs ?? existing?.endedAtMs ?? Date.now()) : undefined,
  };
}

function assertNoDuplicates(field: string, entries: readonly string[]): void {
  if (new Set(entries).size !== entries.length) throw refuse(field, 'the list contains a duplicate entry');
}

function parseTime(text: string | null | undefined): number | undefined {
  return text === null || text === undefined ? undefined : Date.parse(text);
}

/** Returns the task in the import file's format. */
function toTaskView(task: TaskCopy) {
  return {
    tpl_id: task.templateId,
    state: task.state,
    minions: task.minions.map((minion) => ({ master: minion.master, minion_id: minion.id })),
    collections: [...task.collections],
    ...viewIdentityBlock(task),
    expires_at: task.expiresAtMs === undefined ? null : viewTime(task.expiresAtMs),
    ended_at: task.endedAtMs === undefined ? null : viewTime(task.endedAtMs),
  };
}
