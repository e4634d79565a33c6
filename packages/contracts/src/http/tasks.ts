import { z } from 'zod';
import { int } from '../codec.ts';
import { ERROR_CODES } from '../errors.ts';
import { LIMITS } from '../limits.ts';
import { zCollectionId, zMasterId, zMinionId, zTemplateId } from '../names.ts';
import { zIdentityBlock } from '../workload.ts';
import { pageOf, zCursor, zPageLimitText, zTime } from './common.ts';
import { zIdentityToken } from './identity.ts';
import { operation } from './operation.ts';
import { zNamedValues, zPillarNames } from './templates.ts';

export const TASK_STATE_NAMES = ['created', 'running', 'succeeded', 'failed', 'cancelled'] as const;
export const zTaskState = z.enum(TASK_STATE_NAMES, `must be one of ${TASK_STATE_NAMES.join(', ')}`);

/** The minions and collections that a task is for. */
export const taskTargets = {
  minions: z
    .array(z.strictObject({ master: zMasterId, minion_id: zMinionId }))
    .max(LIMITS.minionsPerTask, `more than ${LIMITS.minionsPerTask} minions`)
    .optional(),
  /** Members of these, and of what is below them. */
  collections: z
    .array(zCollectionId)
    .max(LIMITS.collectionsPerTask, `more than ${LIMITS.collectionsPerTask} collections`)
    .optional(),
};

/** `POST /tasks`: a task of a template, with its pillars. */
export const zTaskCreate = z.strictObject({
  tpl_id: zTemplateId,
  ...taskTargets,
  pillars: zNamedValues,
  /** Names of the caller's defaults whose values are taken as they are; a secret's is not shown on the way. */
  from_defaults: zPillarNames.optional(),
  /** Also saves `pillars` as the caller's defaults of the template. */
  save_as_defaults: z.boolean('must be true or false').optional(),
  /** Seconds until nobody gets its pillars any more, whatever its state. */
  expires_in_s: int({ min: 1, max: 366 * 86400 }).optional(),
  identity: zIdentityBlock.optional(),
});
export type TaskCreate = z.infer<typeof zTaskCreate>;

export const zTaskView = z.strictObject({
  id: z.string(),
  tpl_id: z.string(),
  state: zTaskState,
  /** Its minions can have its pillars now: it has neither ended nor expired. */
  live: z.boolean(),
  minions: z.array(z.strictObject({ master: z.string(), minion_id: z.string() })),
  collections: z.array(z.string()),
  /** The environment from which the task's runner reads its pillars. */
  pillarenv: z.string(),
  /** Absent if its minions get no token. */
  identity_block: zIdentityBlock.optional(),
  created_by: z.string(),
  updated_by: z.string(),
  created_at: zTime,
  updated_at: zTime,
  expires_at: zTime.nullable(),
  ended_at: zTime.nullable(),
  clock: int(),
  etag: z.string(),
});
export const zTaskDetail = zTaskView.extend({
  pillars: z.array(z.strictObject({ pid: z.string(), name: z.string(), is_secret: z.boolean() })),
});
/**
 * A task that was just created. `identity` is its token, or null if its creator cannot have one made (see
 * docs/optional/identities.md).
 */
export const zTaskCreated = zTaskDetail.extend({
  identity: zIdentityToken.nullable(),
  /** Why there is none; null where there is one. */
  identity_refused: z.strictObject({ code: z.enum(ERROR_CODES), detail: z.string() }).nullable(),
});
export const zTaskPage = pageOf(zTaskView);

/** `GET /tasks` */
export const zTaskQuery = z.strictObject({
  state: zTaskState.optional(),
  tpl_id: zTemplateId.optional(),
  limit: zPageLimitText.optional(),
  cursor: zCursor.optional(),
});

/** `POST /tasks/{task_id}/state` */
export const zTaskStateChange = z.strictObject({ state: zTaskState });

export const TASK_OPERATIONS = [
  operation('POST /tasks', {
    summary: 'Creates a task with its pillars. Its `identity` needs `secret:reveal` too',
    permission: 'pillar:write',
    scope: 'target',
    idempotency: 'kept',
    body: zTaskCreate,
    answer: zTaskCreated,
    fields: {
      tpl_id: 'The template.',
      minions: 'Minions of the task. These or `collections` are required.',
      collections: 'Collections whose members belong to the task.',
      from_defaults: 'Names of saved defaults that the task takes. Secrets need `secret:reveal`.',
      save_as_defaults: 'Also save `pillars` as defaults of the caller.',
      identity:
        "With `file`, the minions get the task's token as a file. Default: `x-colonnade-identity` in the template's schema.",
    },
    status: 201,
    example: {
      after: ['PUT /masters/:master/minions/:id'],
      body: {
        tpl_id: 'deploy',
        minions: [{ master: 'salt-west', minion_id: 'web-1.example' }],
        pillars: [{ name: 'password', value: 'correct horse', is_secret: true }],
        from_defaults: ['version'],
        expires_in_s: 3600,
      },
      keep: { task: 'id', task_token: 'identity.token' },
    },
  }),
  operation('GET /tasks', {
    summary: 'Lists tasks, the oldest first',
    permission: 'estate:read',
    scope: 'target',
    query: zTaskQuery,
    answer: zTaskPage,
    fields: {
      tpl_id: 'Only tasks of this template.',
      state: 'Only tasks in this state.',
    },
    example: { query: { state: 'created', tpl_id: 'deploy' } },
  }),
  operation('GET /tasks/:task_id', {
    summary: 'Shows one task and the names of its pillars',
    permission: 'estate:read',
    scope: 'target',
    answer: zTaskDetail,
    example: { params: { task_id: '$task' }, keep: { task_pillar: 'pillars.0.pid' } },
  }),
  operation('POST /tasks/:task_id/state', {
    summary: 'Sets the state of a task',
    permission: 'pillar:write',
    scope: 'target',
    body: zTaskStateChange,
    answer: zTaskView,
    fields: { state: 'The new state.' },
    example: {
      after: ['POST /tasks/:task_id/token'],
      params: { task_id: '$task' },
      body: { state: 'succeeded' },
    },
  }),
  operation('DELETE /tasks/:task_id', {
    summary: 'Deletes a task that has ended, with its pillars',
    permission: 'pillar:write',
    scope: 'target',
    ifMatch: '/tasks/:task_id',
    example: { params: { task_id: '$task' } },
  }),
  operation('POST /tasks/:task_id/token', {
    summary: 'Creates another token for a task that has not ended. Needs `pillar:write` too',
    permission: 'secret:reveal',
    scope: 'target',
    idempotency: 'refused',
    answer: zIdentityToken,
    status: 201,
    example: { params: { task_id: '$task' } },
  }),
] as const;
