import { z } from 'zod';
import { int, zValue } from '../bus/codec.ts';
import { buildSubject, defineEndpoint } from '../bus/endpoints.ts';
import { pageSchema, secretField, zTime, zTimestampId } from '../http/common.ts';
import { LIMITS } from '../limits.ts';
import { zMasterId, zMinionId } from '../names.ts';
import { zHookResult } from './hooks.ts';

/**
 * hook-runner's endpoints for inspecting hooks and generations, and for running hooks manually. pillar-api relays them.
 */

/** The name of a folder in `hooks.d`. */
export const zHookEventName = z
  .string()
  .regex(/^[a-z]{1,20}(-[a-z]{1,20}){1,5}$/u, 'is not an event that has hooks');

const pageFields = { limit: int({ min: 1, max: LIMITS.pageRows }), after: z.string().max(64).optional() };

const zHookView = z.strictObject({
  name: z.string(),
  warn_ms: int({ min: 0 }),
  kill_ms: int({ min: 0 }),
  /** The patterns from `HOOK_EVENTS`. Absent if the hook runs for every event. */
  events: z.array(z.string()).optional(),
  /** Settings in the hook's header that cannot be parsed. */
  faults: z.array(z.string()),
  /** Why the hook cannot be run, in which case it counts as failed. */
  fault: z.string().optional(),
});

export const zHookFolder = z.strictObject({
  event: z.string(),
  /** Describes when this event's hooks run. */
  when: z.string(),
  veto: z.boolean(),
  parameters: z.array(z.strictObject({ name: z.string(), meaning: z.string() })),
  /** In the order they run. */
  hooks: z.array(zHookView),
  /** The other entries in the folder, each with the reason why it is not a hook. */
  ignored: z.array(z.strictObject({ name: z.string(), why: z.string() })),
  /** Why the folder cannot be read. */
  fault: z.string().optional(),
});
export type HookFolder = z.infer<typeof zHookFolder>;
export const zHookFolderPage = pageSchema(zHookFolder);

export const hooksList = defineEndpoint({
  subject: buildSubject('hooks', 'list'),
  server: 'hook-runner',
  callers: ['pillar-api'],
  request: z.strictObject({ event: zHookEventName.optional() }),
  response: z.strictObject({ events: z.array(zHookFolder) }),
});

/** `POST /hooks/{event}/run` */
export const zManualRunRequest = z.strictObject({
  /** All of the event's parameters, except those that the runner fills in itself. */
  parameters: z
    .record(
      z.string().regex(/^[A-Z][A-Z_]{0,63}$/u, 'is not a hook variable'),
      z
        .string()
        .max(LIMITS.hookParameterBytes)
        .refine(
          (value) => !value.includes('\0') && value.isWellFormed(),
          'has a character that an environment variable cannot hold',
        ),
    )
    .optional(),
  /** Only report which hooks would run, and with which environment. */
  dry_run: z.boolean('must be true or false').optional(),
  retry: z.string().min(1, 'is empty').max(256, 'is not the ID of a run').optional(),
});

export const zManualRunResult = z.strictObject({
  event: z.string(),
  /** The run's name in the history, or null for a dry run. */
  run: z.string().nullable(),
  status: z.enum(['ok', 'warning', 'error']).nullable(),
  /** The complete environment passed to the hooks. Empty for a retry. */
  environment: z.record(z.string(), z.string()),
  /** The folder the hooks run in. */
  folder: z.string(),
  results: z.array(zHookResult),
  /** A dry run lists all hooks here. */
  not_run: z.array(z.string()),
  fault: z.string().optional(),
});

/**
 * Runs an event's hooks manually. The event itself does not happen: no minion is deleted, and no generation starts.
 * Errors: bad_request (unknown event, missing or unexpected parameter), not_found and conflict (for a retry), unavailable.
 */
export const hooksRunManually = defineEndpoint({
  subject: buildSubject('hooks', 'try'),
  server: 'hook-runner',
  callers: ['pillar-api'],
  request: zManualRunRequest.extend({ event: zHookEventName, by: z.string().min(1).max(256) }),
  response: zManualRunResult,
});

export const zHookRunView = z.strictObject({
  run: z.string(),
  event: z.string(),
  subject: z.string(),
  /** The event ID that the publishing service chose. */
  event_id: z.string().optional(),
  begun_at: zTime,
  /** Null while the hooks are still running. */
  ended_at: zTime.nullable(),
  status: z.enum(['ok', 'warning', 'error']).nullable(),
  fault: z.string().optional(),
  /** `message` is filled in only for hooks that did not succeed cleanly. */
  results: z.array(
    zHookResult.extend({
      /** The hook exceeded its warning threshold. */
      slow: z.boolean(),
      /** The end of the standard output, unless `message` already is. Only admins get it. */
      stdout: secretField(z.string()).optional(),
    }),
  ),
  /** Hooks that were skipped because an earlier one stopped the run. */
  not_run: z.array(z.string()),
  /** The run failed, and `retry` can repeat it. */
  can_retry: z.literal(true).optional(),
});
export const zHookRunPage = pageSchema(
  zHookRunView.extend({
    /** The pillar that the subject names, as it is now, or was when it was deleted. */
    pillar: z.strictObject({ pid: z.string(), name: z.string(), pillarenv: z.string() }).optional(),
  }),
);

export const HOOK_RUN_FILTERS = {
  event: zHookEventName.optional(),
  status: z.enum(['ok', 'warning', 'error'], 'must be ok, warning or error').optional(),
  search: z.string().max(256).optional(),
};

export const hooksHistory = defineEndpoint({
  subject: buildSubject('hooks', 'history'),
  server: 'hook-runner',
  callers: ['pillar-api'],
  request: z.strictObject({
    ...HOOK_RUN_FILTERS,
    /** Asks for `stdout` and `can_retry`. */
    with_details: z.literal(true).optional(),
    /** Asks only for the event's latest failure that no success has cleared. */
    unresolved: z.literal(true).optional(),
    ...pageFields,
  }),
  /** Newest first. */
  response: z.strictObject({ runs: z.array(zHookRunView), next: z.string().optional() }),
});

const generationFields = {
  /** The time at which the generation started. */
  id: zTimestampId,
  ended_at: zTime,
  status: z.enum(['finished', 'failed']),
  /** Treated as secret because it can include the output of the hook that stopped the generation. */
  reason: secretField(z.string()).optional(),
  updated_count: int({ min: 0 }),
  failed_count: int({ min: 0 }),
};
export const zGenerationView = z.strictObject(generationFields);
export const zGenerationPage = pageSchema(zGenerationView);

/** The most recent changes that triggered a generation, such as `pillar.updated motd at clock 42`. */
const zCauses = z.array(z.string());

/** `GET /generations/current` */
export const zGenerationProgress = z.strictObject({
  /** `minions` is 0 until the affected minions are known. */
  running: z
    .strictObject({ id: zTimestampId, step: z.string(), minions: int(), done: int(), causes: zCauses })
    .nullable(),
  /** Whether changes are waiting for the next generation. */
  is_due: z.boolean(),
  /** The last generation that has ended. */
  last: zTimestampId.nullable(),
});

export const hooksGenerationProgress = defineEndpoint({
  subject: buildSubject('hooks', 'progress'),
  server: 'hook-runner',
  callers: ['pillar-api'],
  request: z.strictObject({}),
  response: zGenerationProgress,
});

const zMinionRef = z.strictObject({ master: z.string(), minion_id: z.string() });
export const zGenerationDetail = z.strictObject({
  ...generationFields,
  /**
   * Whether Salt was told to refresh the updated minions. `waiting`: their masters have not been notified yet.
   * `dropped`: notification kept failing and was abandoned. `off`: the refresh hook is disabled. Absent if there is
   * nothing to refresh or the state is unknown.
   */
  refresh: z.enum(['notified', 'waiting', 'dropped', 'off']).optional(),
  causes: zCauses.optional(),
  timing: z.array(z.strictObject({ step: z.string(), ms: int() })).optional(),
  /** Minions with new policies, at most LIMITS.generationMinions. */
  updated: z.array(zMinionRef),
  /** Minions that keep their old policies. Only a changed lookup secret refreshes them. The same limit applies. */
  failed: z.array(zMinionRef.extend({ reason: secretField(z.string()), refresh: z.literal('withheld') })),
  /** The number of minions omitted from the two lists because of the limit. The counts include them. */
  names_left_out: int({ min: 0 }),
});

export const hooksListGenerations = defineEndpoint({
  subject: buildSubject('hooks', 'generations'),
  server: 'hook-runner',
  callers: ['pillar-api'],
  request: z.strictObject(pageFields),
  /** Newest first. */
  response: z.strictObject({ generations: z.array(zGenerationView), next: z.string().optional() }),
});

/** Errors: not_found. */
export const hooksGetGeneration = defineEndpoint({
  subject: buildSubject('hooks', 'generation'),
  server: 'hook-runner',
  callers: ['pillar-api'],
  request: z.strictObject({
    id: zTimestampId,
    check_queue: z.boolean().optional(),
  }),
  response: zGenerationDetail.extend({
    /** Whether the hooks queued a refresh for every updated minion. Present only if `check_queue` is set. */
    is_fully_queued: z.boolean().optional(),
  }),
});

/** A top-level key that differs between two compiled pillars. */
export const zCompiledPillarChange = z.strictObject({
  name: z.string(),
  kind: z.enum(['added', 'removed', 'changed']),
  is_secret: z.boolean(),
  /** Omitted for secrets, and when the values together exceed LIMITS.diffBytes. */
  before: zValue.optional(),
  after: zValue.optional(),
});

export const zPolicyDiff = z.strictObject({
  master: z.string(),
  minion_id: z.string(),
  /** When the current and the previous policies took effect. `before_at` is null if there were none before. */
  at: zTime,
  before_at: zTime.nullable(),
  changes: z.array(zCompiledPillarChange),
  /** Whether the values were omitted because they are too large in total. */
  values_left_out: z.boolean(),
});
export type PolicyDiff = z.infer<typeof zPolicyDiff>;

/** Compares a minion's current policies with its previous ones. Errors: not_found (it has none). */
export const hooksPolicyDiff = defineEndpoint({
  subject: buildSubject('hooks', 'policy-diff'),
  server: 'hook-runner',
  callers: ['pillar-api'],
  request: z.strictObject({ master: zMasterId, minion_id: zMinionId }),
  response: zPolicyDiff,
});
