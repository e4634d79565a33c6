import { z } from 'zod';
import { int } from '../bus/codec.ts';

/** Why a message became a dead letter. The reasons cover both audit backends and events from outside services. */
export const DEAD_LETTER_REASONS = [
  'not_json',
  'not_an_event',
  'too_large',
  'refused_by_webhook',
  'gap',
  /** The service may not publish this type. */
  'type_refused',
  /** The event's data does not match the schema for its type. */
  'schema_refused',
  /** The event's ID already belongs to a different event. */
  'id_reused',
  /** The event came with a JetStream option that Colonnade can't honor. */
  'option_refused',
  /** One of the event's hooks failed repeatedly. */
  'hook_failed',
] as const;
export type DeadLetterReason = (typeof DEAD_LETTER_REASONS)[number];

/**
 * A message that could not be processed, stored in `AUDIT_DEAD` or `EVENTS_DEAD`. The last token of its subject names
 * the backend or service.
 */
export const zDeadLetter = z.strictObject({
  reason: z.enum(DEAD_LETTER_REASONS),
  /** A human-readable explanation, such as `HTTP 422` or a hook's last line of output. Never the message itself. */
  detail: z.string(),
  /** The message's sequence number in its stream, or 0 if it never got there. */
  seq: int({ min: 0 }),
  /** The subject that the message was stored under, or would have been. */
  subject: z.string(),
  payload_b64: z.string(),
  /** The audit ID of the request that submitted the message. */
  audit_id: z.string().optional(),
});
export type DeadLetter = z.infer<typeof zDeadLetter>;

export const EVENTS_DEAD_PER_SERVICE = 50;

/** The IDs of the events in the batch that a refusal rejected as a whole, percent-encoded and separated by commas. */
export const HEADER_BATCH_IDS = 'Colonnade-Batch-Ids';

/**
 * Marks a dead letter as a success notice: the hooks have now succeeded for the earlier `hook_failed` letter with the
 * same `seq`.
 */
export const HEADER_HOOKS_SUCCEEDED = 'Colonnade-Hooks-Succeeded';
