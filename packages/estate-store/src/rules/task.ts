import {
  ColonnadeError,
  LIMITS,
  missing,
  taskEnv,
  taskTemplateEnv,
  zUserSub,
} from '@colonnade/contracts/basics';
import type { TaskRecord, TaskState, TaskTargets } from '../records/records.ts';

const AFTER: Readonly<Record<TaskState, readonly TaskState[]>> = {
  created: ['running', 'succeeded', 'failed', 'cancelled'],
  running: ['succeeded', 'failed', 'cancelled'],
  succeeded: [],
  failed: [],
  cancelled: [],
};

export function isEndState(state: TaskState): boolean {
  return AFTER[state].length === 0;
}

/** Whether a task has neither ended nor expired. */
export function isLiveTask(
  { state, expiresAtMs }: Pick<TaskRecord, 'state' | 'expiresAtMs'>,
  nowMs: number,
): boolean {
  return !isEndState(state) && (expiresAtMs === undefined || expiresAtMs > nowMs);
}

/** @throws ColonnadeError conflict */
export function checkNextState(from: TaskState, to: TaskState): void {
  if (AFTER[from].includes(to)) return;
  throw new ColonnadeError('conflict', `a task that is ${from} cannot become ${to}`);
}

/** @throws ColonnadeError bad_request (no targets, a duplicate, or too many) */
export function checkTaskDraft({ minions, collections }: TaskTargets): void {
  if (minions.length + collections.length === 0) {
    throw new ColonnadeError('bad_request', 'a task needs a minion or a collection', { field: 'minions' });
  }
  const keys = minions.map(({ master, id }) => `${master}/${id}`);
  checkList('minions', keys, LIMITS.minionsPerTask);
  checkList('collections', collections, LIMITS.collectionsPerTask);
}

function checkList(field: string, keys: readonly string[], max: number): void {
  if (keys.length > max)
    throw new ColonnadeError('bad_request', `a task can have at most ${max} entries in this list`, { field });
  if (new Set(keys).size === keys.length) return;
  throw new ColonnadeError('bad_request', 'an entry is named twice in the list', { field });
}

/** @throws ColonnadeError not_found, with the field of the missing template or of the first missing collection */
export function checkTaskFor(
  draft: TaskTargets,
  has: { template: boolean; minion: (at: number) => boolean; collection: (at: number) => boolean },
): void {
  if (!has.template)
    throw new ColonnadeError('not_found', 'no such template', missing('template', 'templateId'));
  const minion = draft.minions.findIndex((_, at) => !has.minion(at));
  if (minion >= 0) {
    throw new ColonnadeError('unknown_minion', 'the master has no such minion', {
      field: `minions.${minion}`,
    });
  }
  const collection = draft.collections.findIndex((_, at) => !has.collection(at));
  if (collection < 0) return;
  throw new ColonnadeError(
    'not_found',
    'no such collection',
    missing('collection', `collections.${collection}`),
  );
}

/**
 * @throws ColonnadeError bad_request (no targets, a duplicate, too many, or an end time that contradicts the state) |
 * not_found (template)
 */
export function checkTaskCopy(
  copy: TaskTargets & Pick<TaskRecord, 'state' | 'endedAtMs'>,
  hasTemplate: boolean,
): void {
  checkTaskDraft(copy);
  const isOver = isEndState(copy.state);
  if (isOver !== (copy.endedAtMs !== undefined)) {
    throw new ColonnadeError(
      'bad_request',
      'a task must have an end time if it has ended, and none otherwise',
      {
        field: 'endedAtMs',
      },
    );
  }
  if (!isOver && !hasTemplate) {
    throw new ColonnadeError('not_found', 'no such template', missing('template', 'templateId'));
  }
}

/** @throws ColonnadeError not_found | conflict (the task has ended) | bad_request (the pillarenv does not match) */
export function checkTaskTarget(
  { tgtId, pillarenv }: { tgtId: string; pillarenv: string },
  found: { state: TaskState; isNew?: boolean } | undefined,
): void {
  if (found === undefined) throw new ColonnadeError('not_found', 'no such task', missing('task', 'tgtId'));
  if (isEndState(found.state) && found.isNew !== true)
    throw new ColonnadeError('conflict', 'the task has ended');
  if (pillarenv !== taskEnv(tgtId)) throw wrongEnv('task');
}

/** @throws ColonnadeError not_found | bad_request (the pillarenv does not match) */
export function checkTemplateTarget(
  { tgtId, pillarenv }: { tgtId: string; pillarenv: string },
  isThere: boolean,
): void {
  if (!isThere) throw new ColonnadeError('not_found', 'no such template', missing('template', 'tgtId'));
  const prefix = taskTemplateEnv(tgtId, '');
  if (!pillarenv.startsWith(prefix) || !zUserSub.safeParse(pillarenv.slice(prefix.length)).success) {
    throw wrongEnv('template');
  }
}

function wrongEnv(what: string): ColonnadeError {
  return new ColonnadeError('bad_request', `the pillarenv does not match the ${what}`, {
    field: 'pillarenv',
  });
}
