import {
  ColonnadeError,
  isEndState,
  LIMITS,
  missingRecordErrorOptions,
  taskEnv,
  taskTemplateEnv,
  zUserSub,
} from '@colonnade/contracts/basics';
import type { TaskRecord, TaskState, TaskTargets } from '../records/records.ts';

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
export function checkTaskReferences(
  draft: TaskTargets,
  exists: { template: boolean; minion: (index: number) => boolean; collection: (index: number) => boolean },
): void {
  if (!exists.template)
    throw new ColonnadeError(
      'not_found',
      'no such template',
      missingRecordErrorOptions('template', 'templateId'),
    );
  const minionIndex = draft.minions.findIndex((_, index) => !exists.minion(index));
  if (minionIndex >= 0) {
    throw new ColonnadeError('unknown_minion', 'the master has no such minion', {
      field: `minions.${minionIndex}`,
    });
  }
  const collectionIndex = draft.collections.findIndex((_, index) => !exists.collection(index));
  if (collectionIndex < 0) return;
  throw new ColonnadeError(
    'not_found',
    'no such collection',
    missingRecordErrorOptions('collection', `collections.${collectionIndex}`),
  );
}

/**
 * @throws ColonnadeError bad_request (no targets, a duplicate, too many, or an end time that contradicts the state) |
 * not_found (template)
 */
export function checkImportedTask(
  copy: TaskTargets & Pick<TaskRecord, 'state' | 'endedAtMs'>,
  hasTemplate: boolean,
): void {
  checkTaskDraft(copy);
  const hasEnded = isEndState(copy.state);
  if (hasEnded !== (copy.endedAtMs !== undefined)) {
    throw new ColonnadeError(
      'bad_request',
      'a task must have an end time if it has ended, and none otherwise',
      {
        field: 'endedAtMs',
      },
    );
  }
  if (!hasEnded && !hasTemplate) {
    throw new ColonnadeError(
      'not_found',
      'no such template',
      missingRecordErrorOptions('template', 'templateId'),
    );
  }
}

/** @throws ColonnadeError not_found | conflict (the task has ended) | bad_request (the pillarenv does not match) */
export function checkTaskAcceptsPillar(
  { tgtId, pillarenv }: { tgtId: string; pillarenv: string },
  task: { state: TaskState; isNew?: boolean } | undefined,
): void {
  if (task === undefined)
    throw new ColonnadeError('not_found', 'no such task', missingRecordErrorOptions('task', 'tgtId'));
  if (isEndState(task.state) && task.isNew !== true)
    throw new ColonnadeError('conflict', 'the task has ended');
  if (pillarenv !== taskEnv(tgtId)) throw wrongEnvError('task');
}

/** @throws ColonnadeError not_found | bad_request (the pillarenv does not match) */
export function checkTemplateAcceptsPillar(
  { tgtId, pillarenv }: { tgtId: string; pillarenv: string },
  exists: boolean,
): void {
  if (!exists)
    throw new ColonnadeError('not_found', 'no such template', missingRecordErrorOptions('template', 'tgtId'));
  const prefix = taskTemplateEnv(tgtId, '');
  if (!pillarenv.startsWith(prefix) || !zUserSub.safeParse(pillarenv.slice(prefix.length)).success) {
    throw wrongEnvError('template');
  }
}

function wrongEnvError(kind: string): ColonnadeError {
  return new ColonnadeError('bad_request', `the pillarenv does not match the ${kind}`, {
    field: 'pillarenv',
  });
}
