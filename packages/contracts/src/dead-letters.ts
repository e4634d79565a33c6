import { z } from 'zod';
import { int } from './codec.ts';

/** Why a message is a dead letter. The reasons cover the audit's backends and the events of outside services. */
export const DEAD_LETTER_REASONS = [
  'not_json',
  'not_an_event',
  'too_large',
  'refused_by_webhook',
  'gap',
  /** The service may not publish this type. */
  'type_refused',
  /** Its data does not fit the schema of its type. */
  'schema_refused',
  /** A hook for it failed again and again. */
  'hook_failed',
] as const;
export type DeadLetterReason = (typeof DEAD_LETTER_REASONS)[number];

/**
 * A message that could not be taken, in `AUDIT_DEAD` or `EVENTS_DEAD`. The last word of its subject names the backend
 * or service.
 */
export const zDeadLetter = z.strictObject({
  reason: z.enum(DEAD_LETTER_REASONS),
  /** More for a person, such as `HTTP 422` or the last line of a hook; never the message itself. */
  detail: z.string(),
  /** Where it stood in its stream; 0 when it never got there. */
  seq: int({ min: 0 }),
  /** Where it stood, or would have. */
  subject: z.string(),
  payload_b64: z.string(),
  /** The audit id of the request that brought it. */
  audit_id: z.string().optional(),
});
export type DeadLetter = z.infer<typeof zDeadLetter>;

/**
 * A letter with this header says that the hooks of an earlier `hook_failed` with the same `seq` have succeeded. It is no
 * field of the letter, because the command of the last release refuses unknown fields.
 */
export const HEADER_HOOKS_SUCCEEDED = 'Colonnade-Hooks-Succeeded';
