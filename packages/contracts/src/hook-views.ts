import { z } from 'zod';
import { int, zValue } from './codec.ts';
import { defineEndpoint, subjectOf } from './endpoints.ts';
import { zHookResult } from './hooks.ts';
import { pageOf, secretField, zTime } from './http/common.ts';
import { LIMITS } from './limits.ts';
import { zMasterId, zMinionId } from './names.ts';

/** What hook-runner shows of hooks and generations, and hooks that are run by hand; pillar-api relays it. */

/** Name of a folder of `hooks.d`. */
export const zHookEventName = z
  .string()
  .regex(/^[a-z]{1,20}(-[a-z]{1,20}){1,5}$/u, 'is not an event that has hooks');

const zPage = { limit: int({ min: 1, max: LIMITS.pageRows }), after: z.string().max(64).optional() };

/** One executable of a folder. */
const zHookView = z.strictObject({
  name: z.string(),
  warn_ms: int({ min: 0 }),
  kill_ms: int({ min: 0 }),
  /** What its head states and nobody can read. */
  faults: z.array(z.string()),
  /** Why it cannot be run; it then counts as failed. */
  fault: z.string().optional(),
});

export const zHookFolder = z.strictObject({
  event: z.string(),
  /** When its hooks are run. */
  when: z.string(),
  veto: z.boolean(),
  parameters: z.array(z.strictObject({ name: z.string(), meaning: z.string() })),
  /** In the order they run. */
  hooks: z.array(zHookView),
  /** What else is in the folder, and why it is no hook. */
  ignored: z.array(z.strictObject({ name: z.string(), why: z.string() })),
  /** The folder cannot be read. */
  fault: z.string().optional(),
});
export type HookFolder = z.infer<typeof zHookFolder>;
export const zHookFolderPage = pageOf(zHookFolder);

export const hooksList = defineEndpoint({
  subject: subjectOf('hooks', 'list'),
  server: 'hook-runner',
  callers: ['pillar-api'],
  request: z.strictObject({ event: zHookEventName.optional() }),
  response: z.strictObject({ events: z.array(zHookFolder) }),
});

/** `POST /hooks/{event}/run` */
export const zHookTry = z.strictObject({
  /** Every parameter of the event, but those the runner knows itself. */
  parameters: z
    .record(
      z.string().regex(/^[A-Z][A-Z_]{0,63}$/u, 'is not a variable of hooks'),
      z
        .string()
        .max(LIMITS.hookParameterBytes)
        .refine(
          (s) => !s.includes('\0') && s.isWellFormed(),
          'has a character that an environment variable cannot hold',
        ),
    )
    .optional(),
  /** Only say what would run, and with what. */
  dry_run: z.boolean('must be true or false').optional(),
});

export const zHookTried = z.strictObject({
  event: z.string(),
  /** Its name in the history; null of a dry run. */
  run: z.string().nullable(),
  status: z.enum(['ok', 'warning', 'error']).nullable(),
  /** The whole environment of its hooks. */
  environment: z.record(z.string(), z.string()),
  /** The folder the hooks run in. */
  folder: z.string(),
  results: z.array(zHookResult),
  /** A dry run lists all hooks here. */
  not_run: z.array(z.string()),
  fault: z.string().optional(),
});

/**
 * Runs the hooks of an event by hand. The event itself does not happen: no minion is deleted, and no generation begins.
 * Errors: bad_request (an unknown event, a missing or foreign parameter), unavailable.
 */
export const hooksTry = defineEndpoint({
  subject: subjectOf('hooks', 'try'),
  server: 'hook-runner',
  callers: ['pillar-api'],
  request: zHookTry.extend({ event: zHookEventName, by: z.string().min(1).max(256) }),
  response: zHookTried,
});

export const zHookRunView = z.strictObject({
  run: z.string(),
  event: z.string(),
  subject: z.string(),
  /** The id that a service gave its event. */
  event_id: z.string().optional(),
  begun_at: zTime,
  /** Null: under way. */
  ended_at: zTime.nullable(),
  status: z.enum(['ok', 'warning', 'error']).nullable(),
  fault: z.string().optional(),
  /** `message` is only there of hooks that did not plainly succeed. */
  results: z.array(
    zHookResult.extend({
      /** It took longer than its warn time. */
      slow: z.boolean(),
    }),
  ),
  /** Hooks that were not run, because one before them stopped the run. */
  not_run: z.array(z.string()),
});
export const zHookRunPage = pageOf(zHookRunView);

/** During an upgrade, a hook-runner of the last release answers without these fields. */
const zReportedRun = zHookRunView.extend({
  results: z.array(
    zHookRunView.shape.results.element.extend({
      message: secretField(z.string().default('')),
      slow: z.boolean().default(false),
    }),
  ),
  not_run: z.array(z.string()).default([]),
});

export const hooksHistory = defineEndpoint({
  subject: subjectOf('hooks', 'history'),
  server: 'hook-runner',
  callers: ['pillar-api'],
  /** Runs have `event_id` only with `event_ids`, because a pillar-api of the last release refuses that field. */
  request: z.strictObject({
    event: zHookEventName.optional(),
    event_ids: z.literal(true).optional(),
    ...zPage,
  }),
  /** Newest first. */
  response: z.strictObject({ runs: z.array(zReportedRun), next: z.string().optional() }),
});

const generationFields = {
  /** When it began. */
  id: zTime,
  ended_at: zTime,
  status: z.enum(['finished', 'failed']),
  /** A hook that stopped it may have written anything. */
  reason: secretField(z.string()).optional(),
  updated_count: int({ min: 0 }),
  failed_count: int({ min: 0 }),
};
export const zGenerationView = z.strictObject(generationFields);
export const zGenerationPage = pageOf(zGenerationView);

/** The newest changes that a generation is for, such as `pillar.updated motd at clock 42`. */
const zCauses = z.array(z.string());

/** `GET /generations/current` */
export const zGenerationProgress = z.strictObject({
  /** `minions` is 0 until the touched minions are known. */
  running: z
    .strictObject({ id: zTime, step: z.string(), minions: int(), done: int(), causes: zCauses })
    .nullable(),
  /** Changes wait for the next generation. */
  is_due: z.boolean(),
  /** The last generation that has ended. */
  last: zTime.nullable(),
});

export const hooksProgress = defineEndpoint({
  subject: subjectOf('hooks', 'progress'),
  server: 'hook-runner',
  callers: ['pillar-api'],
  request: z.strictObject({}),
  response: zGenerationProgress,
});

const zMinionRef = z.strictObject({ master: z.string(), minion_id: z.string() });
export const zGenerationDetail = z.strictObject({
  ...generationFields,
  /**
   * Whether Salt was told to refresh the updated minions. `waiting`: their masters are not notified yet. `dropped`: they could not
   * be for too long. `off`: the hook for it is switched off. Absent: there is nobody to refresh, or nobody knows.
   */
  refresh: z.enum(['notified', 'waiting', 'dropped', 'off']).optional(),
  causes: zCauses.optional(),
  timing: z.array(z.strictObject({ step: z.string(), ms: int() })).optional(),
  /** Minions with new policies, at most LIMITS.generationMinions. */
  updated: z.array(zMinionRef),
  /** Minions that keep their old ones, so many at most too. They are not told to refresh. */
  failed: z.array(zMinionRef.extend({ reason: secretField(z.string()), refresh: z.literal('withheld') })),
  /** How many names the two lists leave out because of their limit. The counts include them. */
  names_left_out: int({ min: 0 }),
});

export const hooksGenerations = defineEndpoint({
  subject: subjectOf('hooks', 'generations'),
  server: 'hook-runner',
  callers: ['pillar-api'],
  request: z.strictObject(zPage),
  /** Newest first. */
  response: z.strictObject({ generations: z.array(zGenerationView), next: z.string().optional() }),
});

/** Errors: not_found. */
export const hooksGeneration = defineEndpoint({
  subject: subjectOf('hooks', 'generation'),
  server: 'hook-runner',
  callers: ['pillar-api'],
  /** Only with `explained` does the answer have `causes` and `timing`, which pillar-api 0.1 refuses. */
  request: z.strictObject({ id: zTime, explained: z.boolean().optional() }),
  response: zGenerationDetail,
});

/** A name of a compiled pillar that is not the same in both. */
export const zPolicyChange = z.strictObject({
  name: z.string(),
  kind: z.enum(['added', 'removed', 'changed']),
  is_secret: z.boolean(),
  /** Never of a secret, and not where all values together are over LIMITS.diffBytes. */
  before: zValue.optional(),
  after: zValue.optional(),
});

export const zPolicyDiff = z.strictObject({
  master: z.string(),
  minion_id: z.string(),
  /** When the policies in force came into force, and those before them; null: there are none. */
  at: zTime,
  before_at: zTime.nullable(),
  changes: z.array(zPolicyChange),
  /** Values are left out, because all of them would be too much. */
  values_left_out: z.boolean(),
});
export type PolicyDiff = z.infer<typeof zPolicyDiff>;

/** What differs between the policies of a minion and those before them. Errors: not_found (it has none). */
export const hooksPolicyDiff = defineEndpoint({
  subject: subjectOf('hooks', 'policy-diff'),
  server: 'hook-runner',
  callers: ['pillar-api'],
  request: z.strictObject({ master: zMasterId, minion_id: zMinionId }),
  response: zPolicyDiff,
});
