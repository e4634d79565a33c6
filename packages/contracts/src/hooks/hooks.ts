import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { buildSubject, defineEndpoint } from '../bus/endpoints.ts';
import { secretField } from '../http/common.ts';
import { LIMITS } from '../limits.ts';

/** Events whose hooks can veto an action. The service requests the run just before it acts. */
export const VETO_EVENTS = ['node-pre-deletion'] as const;
export type VetoEvent = (typeof VETO_EVENTS)[number];

/** The folders in which a hook's error stops something, including those of a generation. */
export const VETO_HOOK_FOLDERS: readonly string[] = [
  ...VETO_EVENTS,
  'policy-generation-pre-start',
  'policy-generation-started',
  'policy-generation-node-ready',
];

/** `unknown` means that the runner stopped while the hook was running, so the outcome is not known. */
export const HOOK_STATUSES = ['ok', 'warning', 'error', 'killed', 'unknown'] as const;
export type HookStatus = (typeof HOOK_STATUSES)[number];

/**
 * Cuts a description of a failure, such as `10-check: exit code 1: OUTPUT`, where a hook's output begins. Generations
 * store such descriptions as one string. Every outcome of a hook that was started must match here.
 */
export function cutHookOutput(description: string): string {
  return (
    /^.*?: (?:exit code|ended|killed after|terminated because) [^:]*(?=: )/su.exec(description)?.[0] ??
    description
  );
}

export const zHookResult = z.strictObject({
  hook: z.string(),
  status: z.enum(HOOK_STATUSES),
  reason: z.string(),
  duration_ms: int({ min: 0 }),
  /** The tail of the hook's output, with stderr before stdout. It could contain anything. */
  message: secretField(z.string()),
});

/**
 * `error` means that a hook failed or was killed, or that the hooks could not be run. The action must then not proceed.
 */
export const zHookRun = z.strictObject({
  status: z.enum(['ok', 'warning', 'error']),
  results: z.array(zHookResult),
  /** Hooks that were skipped because an earlier one stopped the run. */
  not_run: z.array(z.string()),
  /** The cause of an error that did not come from a hook. */
  fault: z.string().optional(),
});
export type HookRun = z.infer<typeof zHookRun>;

/**
 * Runs an event's hooks and waits for them. A concurrent request with the same `run` shares the result. A later request
 * runs the hooks again, since the conditions they check may have changed. Errors: `unavailable` (there is no leader).
 */
export const hooksRunVetoEvent = defineEndpoint({
  subject: buildSubject('hooks', 'run'),
  server: 'hook-runner',
  callers: ['pillar-api'],
  request: z.strictObject({
    event: z.enum(VETO_EVENTS),
    run: z.string().min(1).max(512),
    /** The subject of the event, for the history and the audit log, such as `/masters/east/minions/web-1`. */
    subject: z.string().min(1).max(1024),
    /** The user who asked for the action. */
    by: z.string().min(1).max(256),
    parameters: z.record(
      z.string().regex(/^RUDDER_[A-Z_]{1,64}$/u, 'is not a hook variable'),
      z.string().max(LIMITS.hookParameterBytes),
    ),
  }),
  response: zHookRun,
});

/** Asks for a generation of policies, either for the minions that may have changed or for all of them. */
export const hooksRequestGeneration = defineEndpoint({
  subject: buildSubject('hooks', 'generate'),
  server: 'hook-runner',
  callers: ['pillar-api'],
  request: z.strictObject({
    all: z.boolean(),
    /** Compiles only these, because their records of use have changed. */
    minions: z
      .array(z.strictObject({ master: z.string(), id: z.string() }))
      .max(LIMITS.pageRows)
      .optional(),
    /** Key versions that are about to be barred. A generation starts only if these masters' accepted pillars use one. */
    barring: z.strictObject({ kids: z.array(z.string()), masters: z.array(z.string()) }).optional(),
  }),
  response: z.strictObject({
    /** Answers `barring`: the minions that are served a secret under such a version, which no generation can rewrap. */
    stranded: z.array(z.string()).optional(),
  }),
});

/**
 * Reruns the failed hooks of a service's event, with the usual retries. Without `subject` and `event`, hook-runner uses
 * its own copy of the event, or fails with `not_found`.
 */
export const hooksRetryServiceEvent = defineEndpoint({
  subject: buildSubject('hooks', 'retry'),
  server: 'hook-runner',
  callers: ['pillar-api'],
  request: z.strictObject({
    subject: z.string().optional(),
    seq: int({ min: 1 }),
    event: z.string().optional(),
  }),
  response: z.strictObject({}),
});

/** Used with HOOKS_HISTORY_COPY. Holds one message for each row of hook-runner's history, plus the leader's lease. */
export const HOOK_HISTORY_STREAM = 'HOOK_HISTORY';
export const HOOK_HISTORY_PREFIX = 'colonnade.hook-history.v1';
/** The subject of the lease that names the leading hook-runner. It has the form of a history row's subject. */
export const HOOK_LEASE_SUBJECT = `${HOOK_HISTORY_PREFIX}.lease.0`;

/** The subject on which one hook-runner hears from the others, if standbys run hooks. */
export function hookRunnerSubject(address: string): string {
  return buildSubject('hooks', `runner.${address}`);
}
