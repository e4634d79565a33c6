import { ColonnadeError, type ScopeTarget } from '@colonnade/contracts';
import { isEndState, isLiveTask, type TaskRecord } from '@colonnade/estate-store';
import { fromPlain, toPlain } from '@colonnade/value';
import { formatReference } from '@colonnade/value/outline';
import {
  createPermissionFilter,
  requirePermissionOn,
  requireSaltControlNamePermission,
} from '../auth/rights.ts';
import { locateStoredTask } from '../auth/task-places.ts';
import { buildTaskEvent } from '../estate/estate-events.ts';
import { buildEtag, checkIfMatch } from '../http/etag.ts';
import { createRecordHandlers } from '../http/record-handlers.ts';
import { type DecodedOperationPart, implement, type Route } from '../http/route.ts';
import { draftTaskCreation } from '../tasks/create-task.ts';
import { draftTaskDeletion, readTaskPillars } from '../tasks/delete-task.ts';
import { issueTaskToken } from '../tasks/task-identities.ts';
import { toDefaultsConflictError } from '../tasks/template-defaults.ts';
import type { RouteDeps } from './deps.ts';
import { toTaskView } from './views.ts';

type NamedPillar = { pid: string; name: string; is_secret: boolean };

/**
 * Routes for tasks. A task is created from a template for a set of minions, which receive its pillars while it is
 * active.
 */
export function taskRoutes({ estate, kms, schemas, idempotency, identities }: RouteDeps): readonly Route[] {
  const tasks = createRecordHandlers(estate, {
    noun: 'task',
    find: ({ task_id }: { task_id: string }) => estate.store.getTask(task_id),
    view: (task, incarnation) => toTaskView(task, incarnation, Date.now()),
    target: ({ id }) => toScopeTarget(id),
    large: {
      getCursor: ({ id }) => id,
      getSizedValue: ({ minions }) => minions.map(({ id }) => id),
      locate: locateStoredTask,
    },
  });
  return [
    implement('POST /tasks', async (input) => {
      const { principal, body } = input;
      for (const name of [...body.pillars.map((pillar) => pillar.name), ...(body.from_defaults ?? [])]) {
        requireSaltControlNamePermission(principal, name);
      }
      // A plain default was accepted when it was saved.
      const savedPaths = (body.from_defaults ?? []).map((name) => formatReference(name));
      const { replayed, view } = await idempotency.once(
        input,
        'POST /tasks',
        async (buildReplayRow) => {
          const { store } = estate;
          const drafts = await draftTaskCreation({ store, kms, schemas }, input, Date.now());
          const { record, pillars, mutations } = drafts;
          const events = [buildTaskEvent('task.created', { ...record, state: 'created' })];
          const replayData = fromPlain({ id: record.id, pillars });
          const result = await estate
            .submit({
              door: 'task',
              actor: { ...input.actor, notSecret: input.actor.notSecret?.concat(savedPaths) },
              mutations,
              events,
              idempotency: buildReplayRow(replayData),
            })
            .catch((error) => {
              throw toDefaultsConflictError(error);
            });
          return { result, replayData };
        },
        // Return the task as it was created, even if it has changed since.
        async (replayData, tick) => {
          const { id, pillars } = toPlain(replayData) as { id: string; pillars: NamedPillar[] };
          const task = await tasks.find({ ...input, params: { task_id: id } });
          const { createdBy: updatedBy, createdAtMs: updatedAtMs } = task;
          const initialFields = {
            state: 'created',
            endedAtMs: undefined,
            updatedBy,
            updatedAtMs,
            tick,
          } as const;
          const view = toTaskView({ ...task, ...initialFields }, await estate.incarnation(), updatedAtMs);
          return { view: { ...view, pillars } };
        },
      );
      const createdTask = { ...view, ...(await identities.issue(principal, view.id, input.call)) };
      return { body: createdTask, location: `/tasks/${encodeURIComponent(view.id)}`, replayed };
    }),
    implement('GET /tasks', async (input) => {
      const { tpl_id: templateId, state, order } = input.query;
      const filter = {
        ...(templateId === undefined ? {} : { templateId }),
        ...(state === undefined ? {} : { state }),
      };
      const nowMs = Date.now();
      return tasks.page(input, input.query, async (page) => {
        const { rows, next } = await estate.store[order === 'newest' ? 'listNewestTasks' : 'listTasks'](
          filter,
          page,
        );
        return { rows: rows.filter((task) => matchesTaskQuery(task, input.query, nowMs)), next };
      });
    }),
    implement('GET /tasks/:task_id', async (input) => {
      const task = await tasks.find(input);
      const isVisible = await createPermissionFilter(input.principal, input.permission);
      const { targets } = await locateStoredTask(input.principal, task);
      const visiblePillars = (await readTaskPillars(estate, task.id)).filter((pillar) =>
        isVisible({ ...pillar, targets }),
      );
      const pillars = visiblePillars.map(({ pid, name, isSecret }) => ({ pid, name, is_secret: isSecret }));
      return { body: { ...toTaskView(task, await estate.incarnation(), Date.now()), pillars } };
    }),
    // A task's state only moves forward, so If-Match is optional.
    implement('POST /tasks/:task_id/state', async (input) => {
      const { principal, conditions, body } = input;
      const task = await tasks.find(input);
      const { id, tick: expectTick } = task;
      if (conditions.ifMatch !== undefined)
        checkIfMatch(conditions, buildEtag(id, await estate.incarnation(), expectTick));
      const { state } = body;
      const { clock, atMs } = await estate.submit({
        actor: input.actor,
        door: 'task',
        mutations: [{ kind: 'task.setState', id, expectTick, state }],
        events: [buildTaskEvent('task.state_changed', { ...task, state })],
      });
      const endedAtMs = isEndState(state) ? atMs : undefined;
      const changedFields = {
        state,
        endedAtMs,
        updatedBy: principal.sub,
        updatedAtMs: atMs,
        tick: clock.tick,
      };
      return { body: toTaskView({ ...task, ...changedFields }, clock.incarnation, atMs) };
    }),
    // Also deletes the task's pillars.
    implement(
      'DELETE /tasks/:task_id',
      tasks.remove(async (task) => ({ door: 'task', ...(await draftTaskDeletion(estate, task)) })),
    ),
    // The token decrypts the task's secrets, so the caller needs the permission to reveal them. It can also read the
    // defaults that the caller saved for the template.
    implement('POST /tasks/:task_id/token', async (input) => {
      const { principal, call } = input;
      const task = await tasks.find(input);
      await requirePermissionOn(principal, 'pillar:write', toScopeTarget(task.id));
      if (isEndState(task.state)) throw new ColonnadeError('conflict', 'the task has ended');
      return { body: await issueTaskToken(kms, principal, task, call) };
    }),
  ];
}

function matchesTaskQuery(
  task: TaskRecord,
  { expired, search }: DecodedOperationPart<'GET /tasks', 'query'>,
  nowMs: number,
): boolean {
  const isExpired = !isEndState(task.state) && !isLiveTask(task, nowMs);
  if (expired !== undefined && String(isExpired) !== expired) return false;
  if (!search) return true;
  const { id, templateId, createdBy, collections, minions } = task;
  return [id, templateId, createdBy, ...collections, ...minions.map((minion) => minion.id)].some((text) =>
    text.toLowerCase().includes(search.toLowerCase()),
  );
}

function toScopeTarget(id: string): ScopeTarget {
  return { tgtType: 'task', tgtId: id };
}
