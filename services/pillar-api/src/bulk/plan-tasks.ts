import { checkNextState, isEndState, type TaskCopy, type TaskRecord } from '@colonnade/estate-store';
import { refuse } from '../estate/refuse.ts';
import { viewTime } from '../estate/view-fields.ts';
import { storeDelivery, viewIdentityBlock } from '../tasks/identity-block.ts';
import { isUnchanged, type Of, type Planned, type Planning, shown } from './planned.ts';

/** @throws ColonnadeError unprocessable (invalid JSON Schema) */
export async function planTemplate(
  { principal, lookup, schemas }: Planning,
  asked: Of<'template'>,
): Promise<Planned> {
  const { id, name, schema } = asked;
  const found = await lookup.getTemplate(id);
  const view = (of: Pick<typeof asked, 'name' | 'schema'>) => ({ name: of.name, schema: of.schema });
  const planned = {
    kind: 'template',
    key: id,
    stored: found,
    ...shown(found && view(found), view(asked)),
  } as const;
  if (isUnchanged(planned)) return { ...planned, change: undefined };
  await schemas.check(principal.rateKey, schema);
  const record = { id, name, schema };
  return { ...planned, change: { kind: 'template.put', expect: found?.tick ?? 'absent', record } };
}

/**
 * A new task is imported as is, even if it has ended. For an existing task, only the state can change, and only
 * forward.
 * @throws ColonnadeError unprocessable | conflict (invalid state transition)
 */
export async function planTask({ lookup }: Planning, asked: Of<'task'>): Promise<Planned> {
  const found = await lookup.getTask(asked.id);
  const copy = copyOf(asked, found);
  const planned = {
    kind: 'task',
    key: asked.id,
    stored: found,
    ...shown(found && viewOf(found), viewOf(copy)),
  } as const;
  if (isUnchanged(planned)) return { ...planned, change: undefined };
  if (found === undefined) {
    const isLive = !isEndState(copy.state);
    if (isLive && (await lookup.getTemplate(copy.templateId)) === undefined) {
      throw refuse(
        'tpl_id',
        'no such template; it must be in the estate, or come before this record in the file',
      );
    }
    return { ...planned, change: { kind: 'task.copy', record: copy } };
  }
  if (found.delivery !== copy.delivery)
    throw refuse('delivery', 'this field of a task cannot be changed by an import');
  const { state: _before, ended_at: _ended, ...before } = viewOf(found);
  for (const [field, value] of Object.entries(before)) {
    const now = viewOf(copy)[field as keyof typeof before];
    if (JSON.stringify(now) !== JSON.stringify(value))
      throw refuse(field, 'this field of a task cannot be changed by an import');
  }
  if (found.state === copy.state)
    throw refuse('ended_at', 'this field of a task cannot be changed by an import');
  checkNextState(found.state, copy.state);
  const { id, state } = copy;
  return { ...planned, change: { kind: 'task.setState', id, expectTick: found.tick, state } };
}

function copyOf(asked: Of<'task'>, found: TaskRecord | undefined): TaskCopy {
  const { id, tpl_id: templateId, state, minions = [], collections = [] } = asked;
  if (minions.length + collections.length === 0)
    throw refuse('minions', 'a task needs a minion or a collection');
  const targets = minions.map((one) => ({ master: one.master, id: one.minion_id }));
  checkOnce(
    'minions',
    targets.map((one) => `${one.master}/${one.id}`),
  );
  checkOnce('collections', collections);
  const ended = readTime(asked.ended_at);
  const isOver = isEndState(state);
  if (ended !== undefined && !isOver) throw refuse('ended_at', `a task that is ${state} has not ended`);
  return {
    id,
    templateId,
    state,
    minions: targets,
    collections,
    ...storeDelivery(asked.delivery),
    expiresAtMs: readTime(asked.expires_at),
    endedAtMs: isOver ? (ended ?? found?.endedAtMs ?? Date.now()) : undefined,
  };
}

function checkOnce(field: string, all: readonly string[]): void {
  if (new Set(all).size !== all.length) throw refuse(field, 'the list contains a duplicate entry');
}

function readTime(text: string | null | undefined): number | undefined {
  return text === null || text === undefined ? undefined : Date.parse(text);
}

/** Returns the task in the import file's format. */
function viewOf(task: TaskCopy) {
  return {
    tpl_id: task.templateId,
    state: task.state,
    minions: task.minions.map((one) => ({ master: one.master, minion_id: one.id })),
    collections: [...task.collections],
    ...viewIdentityBlock(task),
    expires_at: task.expiresAtMs === undefined ? null : viewTime(task.expiresAtMs),
    ended_at: task.endedAtMs === undefined ? null : viewTime(task.endedAtMs),
  };
}
