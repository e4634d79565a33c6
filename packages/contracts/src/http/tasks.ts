import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { ERROR_CODES } from '../errors.ts';
import { zTaskIdentityBlock } from '../identity/workload.ts';
import { LIMITS } from '../limits.ts';
import { zCollectionId, zMasterId, zMinionId, zTemplateId } from '../names.ts';
import { TASK_STATES } from '../pillars/task-lifecycle.ts';
import { pageSchema, zCursor, zPageLimitText, zTime } from './common.ts';
import { zIdentityToken } from './identity.ts';
import { defineOperation } from './operation.ts';
import { zNamedPillarValues, zPillarNames } from './templates.ts';

export const zTaskState = z.enum(TASK_STATES, `must be one of ${TASK_STATES.join(', ')}`);

/** The minions and collections that a task is for. */
export const TASK_TARGET_FIELDS = {
  minions: z
    .array(z.strictObject({ master: zMasterId, minion_id: zMinionId }))
    .max(LIMITS.minionsPerTask, `more than ${LIMITS.minionsPerTask} minions`)
    .optional(),
  /** Targets the members of these collections and their descendants. */
  collections: z
    .array(zCollectionId)
    .max(LIMITS.collectionsPerTask, `more than ${LIMITS.collectionsPerTask} collections`)
    .optional(),
};

/** `POST /tasks`. Creates a task and its pillars from a template. */
export const zTaskCreate = z.strictObject({
  tpl_id: zTemplateId,
  ...TASK_TARGET_FIELDS,
  pillars: zNamedPillarValues,
  /** The names of the caller's saved defaults to copy into the task. Secrets are copied without being shown. */
  from_defaults: zPillarNames.optional(),
  /** Also saves `pillars` as the caller's defaults for the template. */
  save_as_defaults: z.boolean('must be true or false').optional(),
  /** After this many seconds, the task's pillars are no longer served, whatever its state. */
  expires_in_s: int({ min: 1, max: 366 * 86400 }).optional(),
  identity: zTaskIdentityBlock.optional(),
});
export type TaskCreate = z.infer<typeof zTaskCreate>;

export const zTaskView = z.strictObject({
  id: z.string(),
  tpl_id: z.string(),
  state: zTaskState,
  /** True while the task has neither ended nor expired, so its minions can get its pillars. */
  live: z.boolean(),
  minions: z.array(z.strictObject({ master: z.string(), minion_id: z.string() })),
  collections: z.array(z.string()),
  /** The environment from which the task's runner reads its pillars. */
  pillarenv: z.string(),
  /** Absent if the task's minions get no token. */
  identity_block: zTaskIdentityBlock.optional(),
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
 * A newly created task. `identity` is its token, or null if one cannot be issued for its creator (see
 * docs/automation/identities.md).
 */
export const zTaskCreated = zTaskDetail.extend({
  identity: zIdentityToken.nullable(),
  /** Why no identity was issued, or null if one was. */
  identity_refused: z.strictObject({ code: z.enum(ERROR_CODES), detail: z.string() }).nullable(),
});
export const zTaskPage = pageSchema(zTaskView);

export const zTaskQuery = z.strictObject({
  state: zTaskState.optional(),
  tpl_id: zTemplateId.optional(),
  expired: z.enum(['true', 'false'], 'must be "true" or "false"').optional(),
  search: z.string().max(256).optional(),
  order: z.enum(['oldest', 'newest'], 'must be "oldest" or "newest"').optional(),
  limit: zPageLimitText.optional(),
  cursor: zCursor.optional(),
});

export const zTaskStateChange = z.strictObject({ state: zTaskState });

export const TASK_OPERATIONS = [
  defineOperation('POST /tasks', {
    summary: 'Creates a task with its pillars. Getting its `identity` also requires `secret:reveal`',
    permission: 'pillar:write',
    scope: 'target',
    team: 'own',
    idempotency: 'kept',
    body: zTaskCreate,
    answer: zTaskCreated,
    fields: {
      tpl_id: 'ID of the template.',
      minions: "The task's minions. Required unless `collections` is given.",
      collections: 'Collections whose members belong to the task.',
      from_defaults: 'Names of saved defaults to copy into the task. Secrets require `secret:reveal`.',
      save_as_defaults: "Also save `pillars` as the caller's defaults.",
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
  defineOperation('GET /tasks', {
    summary: 'Lists tasks. A short or empty page can still have a `next_cursor`',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    query: zTaskQuery,
    answer: zTaskPage,
    fields: {
      tpl_id: 'Only tasks created from this template.',
      state: 'Only tasks in this state.',
      expired: 'Only tasks that expired before they ended, or only the others.',
      search:
        'Only tasks whose ID, template, creator, or one of whose minions or collections contains this string, ignoring case.',
      order: 'Which tasks come first. Default: `oldest`.',
    },
    example: { query: { state: 'created', tpl_id: 'deploy' } },
  }),
  defineOperation('GET /tasks/:task_id', {
    summary: 'Shows one task and the names of its pillars',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    answer: zTaskDetail,
    example: { params: { task_id: '$task' }, keep: { task_pillar: 'pillars.0.pid' } },
  }),
  defineOperation('POST /tasks/:task_id/state', {
    summary: 'Sets the state of a task',
    permission: 'pillar:write',
    scope: 'target',
    team: 'own',
    body: zTaskStateChange,
    answer: zTaskView,
    fields: { state: 'The new state.' },
    example: {
      after: ['POST /tasks/:task_id/token'],
      params: { task_id: '$task' },
      body: { state: 'succeeded' },
    },
  }),
  defineOperation('DELETE /tasks/:task_id', {
    summary: 'Deletes a task that has ended or expired, with its pillars',
    permission: 'pillar:write',
    scope: 'target',
    team: 'own',
    ifMatch: '/tasks/:task_id',
    example: { params: { task_id: '$task' } },
  }),
  defineOperation('POST /tasks/:task_id/token', {
    summary: 'Creates another token for a task that has not ended. Also requires `pillar:write`',
    permission: 'secret:reveal',
    scope: 'target',
    team: 'never',
    idempotency: 'refused',
    answer: zIdentityToken,
    status: 201,
    example: { params: { task_id: '$task' } },
  }),
] as const;
