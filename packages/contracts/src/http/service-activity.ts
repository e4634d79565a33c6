import { z } from 'zod';
import { int, zValue } from '../bus/codec.ts';
import { DEAD_LETTER_REASONS } from '../events/dead-letters.ts';
import { pageSchema, secretField, zCursor, zTime } from './common.ts';
import { zCredential } from './masters.ts';
import { defineOperation } from './operation.ts';
import { zStoredEvent } from './subscriptions.ts';

const zRefusedEvent = z.strictObject({
  at: zTime,
  reason: z.enum(DEAD_LETTER_REASONS),
  /** Treated as secret because it can include a hook's output. */
  detail: secretField(z.string()),
  /** The body that was sent, which may not be an event at all. Null if it was cut short. */
  event: secretField(zValue),
  /** Present if the event was stored, but its hooks failed. */
  number: int().optional(),
  audit_id: z.string().optional(),
  /** The IDs of all events in the batch, none of which was stored. */
  batch_ids: secretField(z.array(z.string())).optional(),
});

const example = { after: ['POST /events'], params: { id: 'shop' } } as const;

/** Operations that show what a service has been doing. */
export const SERVICE_ACTIVITY_OPERATIONS = [
  defineOperation('GET /services/:id/events', {
    summary:
      "Lists a service's stored events, newest first and ten at a time. An empty page can still have a `next_cursor`",
    permission: 'service:write',
    scope: 'estate',
    team: 'own',
    query: z.strictObject({ search: z.string().max(256).optional(), cursor: zCursor.optional() }),
    answer: pageSchema(zStoredEvent),
    fields: { search: 'Only events whose ID, type or subject contains this string, ignoring case.' },
    example,
  }),
  defineOperation('GET /services/:id/refusals', {
    summary: "Lists up to 50 of a service's events that were refused or whose hooks failed, newest first",
    permission: 'service:write',
    scope: 'estate',
    team: 'own',
    answer: z.strictObject({
      items: z.array(zRefusedEvent),
      /** Whether older refusals may have been dropped to make room. */
      is_cut: z.boolean(),
    }),
    example,
  }),
  defineOperation('GET /services/:id/enrolments', {
    summary: "Lists a service's enrollments, and when each was last used",
    permission: 'estate:read',
    scope: 'estate',
    team: 'own',
    answer: z.strictObject({ items: z.array(zCredential) }),
    example,
  }),
] as const;
