import { z } from 'zod';
import { int } from './codec.ts';
import { defineEndpoint, subjectOf } from './endpoints.ts';
import { secretField } from './http/common.ts';
import { LIMITS } from './limits.ts';

/** Events whose hooks can veto an action. The service that is about to act asks for them. */
export const VETO_EVENTS = ['node-pre-deletion'] as const;
export type VetoEvent = (typeof VETO_EVENTS)[number];

/** `unknown`: the runner ended while the hook ran, and nobody can say how far it came. */
export const HOOK_STATUSES = ['ok', 'warning', 'error', 'killed', 'unknown'] as const;
export type HookStatus = (typeof HOOK_STATUSES)[number];

export const zHookResult = z.strictObject({
  hook: z.string(),
  status: z.enum(HOOK_STATUSES),
  reason: z.string(),
  duration_ms: int({ min: 0 }),
  /** The end of what it wrote, its errors before its output: that may be anything. */
  message: secretField(z.string()),
});

/** `error`: a hook failed or was killed, or the hooks could not be run; what they were asked about must not happen. */
export const zHookRun = z.strictObject({
  status: z.enum(['ok', 'warning', 'error']),
  results: z.array(zHookResult),
  /** Hooks that were not run, because one before them stopped the run. */
  not_run: z.array(z.string()),
  /** Why it is an error without a hook's doing. */
  fault: z.string().optional(),
});
export type HookRun = z.infer<typeof zHookRun>;

/**
 * Runs the hooks of an event and waits for them. A second request with the same `run` gets the same answer while they
 * run. Afterwards it runs them again, since what they check may have changed. Errors: `unavailable` (no runner leads
 * now).
 */
export const hooksRun = defineEndpoint({
  subject: subjectOf('hooks', 'run'),
  server: 'hook-runner',
  callers: ['pillar-api'],
  request: z.strictObject({
    event: z.enum(VETO_EVENTS),
    run: z.string().min(1).max(512),
    /** What it is about, for history and audit, such as `/masters/east/minions/web-1`. */
    subject: z.string().min(1).max(1024),
    /** The user who asked for the action. */
    by: z.string().min(1).max(256),
    parameters: z.record(
      z.string().regex(/^RUDDER_[A-Z_]{1,64}$/u, 'is not a variable of hooks'),
      z.string().max(LIMITS.hookParameterBytes),
    ),
  }),
  response: zHookRun,
});

/** Asks for a generation of policies, either for the minions that may have changed or for all of them. */
export const hooksGenerate = defineEndpoint({
  subject: subjectOf('hooks', 'generate'),
  server: 'hook-runner',
  callers: ['pillar-api'],
  request: z.strictObject({ all: z.boolean() }),
  response: z.strictObject({}),
});

/** Has the failed hooks of a service's event run again, with the usual retries. Without `subject` and `event`, hook-runner takes its own copy, or answers `not_found`. */
export const hooksRetry = defineEndpoint({
  subject: subjectOf('hooks', 'retry'),
  server: 'hook-runner',
  callers: ['pillar-api'],
  request: z.strictObject({
    subject: z.string().optional(),
    seq: int({ min: 1 }),
    event: z.string().optional(),
  }),
  response: z.strictObject({}),
});

/** With HOOKS_HISTORY_COPY: one message for each row of hook-runner's history, and the lease. */
export const HOOK_HISTORY_STREAM = 'HOOK_HISTORY';
export const HOOK_HISTORY_PREFIX = 'colonnade.hook-history.v1';
/** Names the hook-runner that leads. It has the shape of a row's subject, so that earlier releases skip it. */
export const HOOK_LEASE_SUBJECT = `${HOOK_HISTORY_PREFIX}.lease.0`;
