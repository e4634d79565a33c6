import { z } from 'zod';
import {
  HOOK_RUN_FILTERS,
  zGenerationDetail,
  zGenerationPage,
  zGenerationProgress,
  zHookEventName,
  zHookFolderPage,
  zHookRunPage,
  zManualRunRequest,
  zManualRunResult,
  zPolicyDiff,
} from '../hooks/views.ts';
import { zMasterId, zMinionId } from '../names.ts';
import { zMinionPolicyStatus } from '../pillars/accepted.ts';
import { zCursor, zPageLimitText, zPageQuery, zTime } from './common.ts';
import { defineOperation } from './operation.ts';

export const zGenerationCreate = z
  .strictObject({ all: z.boolean('must be true or false').optional() })
  .optional();

export const zGenerationPathParams = z.strictObject({ id: zTime });

export const zMinionPoliciesPathParams = z.strictObject({ master: zMasterId, id: zMinionId });

export const zHookRunsQuery = z.strictObject({
  ...HOOK_RUN_FILTERS,
  limit: zPageLimitText.optional(),
  cursor: zCursor.optional(),
});

export const zHookEventPathParams = z.strictObject({ event: zHookEventName });

export const HOOK_OPERATIONS = [
  defineOperation('POST /generations', {
    summary: 'Asks hook-runner to compile all policies again',
    permission: 'pillar:write',
    scope: 'estate',
    team: 'never',
    body: zGenerationCreate,
    status: 202,
    fields: { all: 'Write all policies, even unchanged ones.' },
    example: { body: { all: false } },
  }),
  defineOperation('GET /generations', {
    summary: 'Lists generations, newest first',
    permission: 'estate:read',
    scope: 'estate',
    team: 'never',
    query: zPageQuery,
    answer: zGenerationPage,
    example: { keep: { generation: 'items.0.id' }, later: true },
  }),
  defineOperation('GET /generations/current', {
    summary: 'Shows the running generation with its progress, and whether another is due',
    permission: 'estate:read',
    scope: 'estate',
    team: 'never',
    answer: zGenerationProgress,
  }),
  defineOperation('GET /generations/:id', {
    summary: 'Shows one generation, with the minions that it updated and those that failed',
    permission: 'estate:read',
    scope: 'estate',
    team: 'never',
    params: zGenerationPathParams,
    answer: zGenerationDetail,
    example: { params: { id: '$generation' } },
  }),
  defineOperation('GET /masters/:master/minions/:id/policies/diff', {
    summary: "Compares a minion's last two compiled pillars",
    permission: 'estate:read',
    scope: 'estate',
    team: 'never',
    params: zMinionPoliciesPathParams,
    answer: zPolicyDiff,
    example: { params: { master: 'salt-west', id: 'web-1.example' }, later: true },
  }),
  defineOperation('GET /masters/:master/minions/:id/policies', {
    summary:
      "Shows a minion's generation, its pending changes, and the directives that are expected to report",
    permission: 'estate:read',
    scope: 'estate',
    team: 'never',
    params: zMinionPoliciesPathParams,
    answer: zMinionPolicyStatus,
    example: { params: { master: 'salt-west', id: 'web-1.example' } },
  }),
  defineOperation('GET /hooks', {
    summary: 'Lists the hooks of each event',
    permission: 'estate:read',
    scope: 'estate',
    team: 'never',
    query: zPageQuery,
    answer: zHookFolderPage,
  }),
  defineOperation('GET /hooks/runs', {
    summary:
      'Lists hook runs, newest first. With `status` or `search`, an empty page can still have a `next_cursor`',
    permission: 'estate:read',
    scope: 'estate',
    team: 'never',
    query: zHookRunsQuery,
    answer: zHookRunPage,
    fields: {
      event: 'Only hooks of this event.',
      status: 'Only runs that ended this way.',
      search:
        "Only runs whose subject, event ID, hook's name or pillar's name at the time contains this string, ignoring ASCII case.",
    },
    example: { query: { event: 'policy-generation-finished' } },
  }),
  defineOperation('POST /hooks/:event/run', {
    summary: "Runs an event's hooks manually, or repeats a run that failed",
    permission: 'hook:run',
    scope: 'estate',
    team: 'never',
    params: zHookEventPathParams,
    body: zManualRunRequest,
    answer: zManualRunResult,
    fields: {
      parameters: "The event's variables.",
      retry:
        'The `run` to repeat, with its own variables. Hooks that succeeded are not run again. Send no other field.',
    },
    example: {
      params: { event: 'policy-generation-started' },
      body: { parameters: { RUDDER_GENERATION_DATETIME: '2026-01-31T12:00:00.000Z' }, dry_run: true },
    },
  }),
  defineOperation('POST /events/:number/retry-hooks', {
    summary: "Reruns the failed hooks of a service's event",
    permission: 'hook:run',
    scope: 'estate',
    team: 'never',
    params: z.strictObject({
      number: z.string().regex(/^[1-9][0-9]{0,14}$/u, 'must be the number of an event'),
    }),
    status: 202,
    example: { params: { number: '1' }, after: ['POST /events'] },
  }),
] as const;
