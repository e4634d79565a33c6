import { z } from 'zod';
import { int, zValue } from '../bus/codec.ts';
import { zEventPattern } from '../events/patterns.ts';
import { documentedAs, schemaRef } from '../json-schema.ts';
import { LIMITS } from '../limits.ts';
import { pageSchema, secretField, zPageQuery, zTime, zTimeInput, zWarnings } from './common.ts';
import { defineOperation } from './operation.ts';
import { zRoleScope } from './tokens.ts';

/** The events that a service receives, and how they are delivered. */
export const zSubscription = z.strictObject({
  events: z.array(zEventPattern).min(1).max(LIMITS.patternsPerSubscription),
  scope: zRoleScope.optional(),
  webhook: z.string().max(2048).optional(),
});
export type Subscription = z.infer<typeof zSubscription>;

const zSubscriptionState = zSubscription.extend({
  /** Present if the subscription gets only the events that this team's viewers may read. */
  team: z.string().optional(),
  waiting: int(),
  unacknowledged: int(),
  dead_letters: int(),
  /** While the inbox is full, further events wait in their streams. */
  is_full: z.boolean(),
  /** The number of events waiting in their streams for room in the inbox. A scope may filter some of them out. */
  waiting_in_streams: int(),
  /** The earliest time at which one of those events expires. */
  first_expires_at: zTime.optional(),
  /** Why the webhook last failed, and when. */
  last_error: z.string().optional(),
  last_error_at: zTime.optional(),
  /** When the webhook last accepted an event. */
  last_success_at: zTime.optional(),
  /** The webhook is not called until this time, because it responded with `Retry-After` or 410. */
  paused_until: zTime.optional(),
  /** After a rotation, requests are also signed with the previous secret until this time. */
  previous_secret_expires_at: zTime.optional(),
});

/** A CloudEvent. Its data could contain anything, so it is kept out of audit records. */
const zEvent = secretField(documentedAs(zValue, schemaRef('Event')));
export const zStoredEvent = z.strictObject({ number: int(), stored_at: zTime, event: zEvent });
/** `reason` says why the last attempt failed, and may quote the subscriber. Both fields are absent if the attempts weren't recorded. */
const zInboxDeadLetter = zStoredEvent.extend({
  attempts: int().optional(),
  reason: secretField(z.string()).optional(),
});
const zReceipt = z
  .string()
  .regex(/^[0-9]{1,20}(?:\.[0-9]{1,20}){4}$/u, 'is not a receipt from POST /events/next');

const ownerAccess = { permission: 'service:write', scope: 'estate', team: 'own' } as const;
const subscriberAccess = { permission: 'event:receive', scope: 'none', team: 'never', floor: false } as const;
const params = { id: 'shop' };
const zReceipts = z.array(zReceipt).max(LIMITS.eventsPerRequest);
const RECEIPTS_HELP = 'The receipts that came with the events. Those of an earlier subscription are ignored.';
const EXAMPLE_RECEIPTS = ['1.1.1.1769860800000000000.0'];

const zDeadLetterSelection = z
  .strictObject({
    number: int({ min: 1 }).optional(),
    up_to: int({ min: 1 }).optional(),
    type: z
      .string()
      .max(256)
      .regex(/^(?:[a-z][a-z0-9-]*:)?[\w.-]+$/u, 'write TYPE or SERVICE:TYPE, without *')
      .optional(),
  })
  .refine(
    ({ number, type }) => number === undefined || type === undefined,
    'give a number or a type, not both',
  );
const deadLetterOperation = {
  ...ownerAccess,
  service: 'own',
  answer: z.strictObject({ count: int() }),
  example: { params, body: {} },
} as const;
const SELECTION_FIELDS = {
  up_to: 'Spares the dead letters with a higher number, which have arrived since you looked.',
  number: 'The number of a single dead letter. Default: all dead letters.',
  type: "Only events with this `type`. Write `SERVICE:TYPE` for one service's.",
};

export const SUBSCRIPTION_OPERATIONS = [
  defineOperation('PUT /services/:id/subscription', {
    summary: 'Sets which events a service receives, and resumes its webhook if it is paused',
    ...ownerAccess,
    query: z.strictObject({ since: zTimeInput.optional() }),
    body: zSubscription,
    answer: zSubscriptionState.extend({ warnings: zWarnings }),
    fields: {
      events: "Patterns: `pillar.*` for Colonnade's events, `shop:order.*` for those of a service.",
      scope: "Limits Colonnade's events to a part of the estate, like the scope of a role.",
      webhook:
        'URL to which events are pushed. `WEBHOOK_ORIGINS` must allow it. Changing it changes the secret.',
      since: 'Starts a new subscription with the events stored at this time or later. Default: now.',
    },
    ifMatch: '/services/:id',
    example: { params, body: { events: ['pillar.*', 'shop:order.*'] } },
  }),
  defineOperation('GET /services/:id/subscription', {
    summary: 'Shows a subscription and how many events are waiting in its inbox',
    permission: 'estate:read',
    scope: 'estate',
    team: 'own',
    service: 'own',
    answer: zSubscriptionState,
    example: { params },
  }),
  defineOperation('DELETE /services/:id/subscription', {
    summary: 'Ends a subscription, and deletes its waiting events and dead letters',
    ...ownerAccess,
    ifMatch: '/services/:id',
    example: { params },
  }),
  defineOperation('POST /services/:id/webhook-secret', {
    summary: "Shows the secret that signs the requests to a service's webhook",
    ...ownerAccess,
    audited: { verb: 'reveal' },
    idempotency: 'refused',
    answer: z.strictObject({ secret: secretField(z.string()) }),
    example: { params },
  }),
  defineOperation('POST /services/:id/webhook-secret/rotate', {
    summary:
      "Gives a service's webhook a new secret. For a day, requests are also signed with the previous one",
    ...ownerAccess,
    audited: { verb: 'update' },
    idempotency: 'refused',
    answer: z.strictObject({ secret: secretField(z.string()), previous_secret_expires_at: zTime.optional() }),
    ifMatch: '/services/:id',
    example: { params, refused: 409 },
  }),
  defineOperation('GET /services/:id/dead-letters', {
    summary: 'Lists the events that a subscriber rejected, or failed to acknowledge after all attempts',
    ...ownerAccess,
    service: 'own',
    query: zPageQuery.extend({
      order: z.enum(['oldest', 'newest'], 'must be "oldest" or "newest"').optional(),
      search: z.string().max(256).optional(),
    }),
    answer: pageSchema(zInboxDeadLetter).extend({
      /** How many dead letters the subscriber has. */
      total: int(),
    }),
    fields: {
      order: 'Which dead letters come first. Default: `oldest`.',
      search:
        'With `order=newest`: only events whose ID, type or subject contains this string, ignoring case. An empty page can still have a `next_cursor`.',
    },
    example: { params },
  }),
  defineOperation('POST /services/:id/dead-letters/replay', {
    summary: 'Redelivers dead letters to their subscriber',
    ...deadLetterOperation,
    body: zDeadLetterSelection.optional(),
    fields: SELECTION_FIELDS,
  }),
  defineOperation('POST /services/:id/dead-letters/discard', {
    summary: "Deletes a subscriber's dead letters",
    ...deadLetterOperation,
    body: zDeadLetterSelection
      .safeExtend({ retrying: z.boolean().optional() })
      .refine(({ type, retrying }) => !retrying || type !== undefined, {
        path: ['retrying'],
        error: 'needs a type, because events that the subscriber is still working on count as retrying',
      })
      .optional(),
    fields: {
      ...SELECTION_FIELDS,
      retrying: 'Also deletes the events of this `type` that were delivered but not acknowledged.',
    },
    audited: { verb: 'delete' },
  }),
  defineOperation('GET /events', {
    summary: 'Lists stored events, oldest first. An empty page can still have a `next_cursor`',
    ...ownerAccess,
    query: zPageQuery.extend({ match: zEventPattern.optional(), since: zTimeInput.optional() }),
    answer: pageSchema(zStoredEvent),
    fields: {
      match: 'A pattern such as `pillar.*` or `shop:*`. Default: `*:*`, the events of all services.',
      since: 'Only events stored at this time or later.',
    },
    example: { query: { match: 'pillar.*' } },
  }),
  defineOperation('POST /events/next', {
    summary: "Fetches the calling service's next events. They are redelivered unless they are acknowledged",
    ...subscriberAccess,
    body: z
      .strictObject({
        limit: int({ min: 1, max: LIMITS.eventsPerRequest }).optional(),
        wait_s: int({ min: 0, max: 30 }).optional(),
      })
      .optional(),
    answer: z.strictObject({
      items: z.array(z.strictObject({ receipt: zReceipt, attempt: int(), event: zEvent })),
    }),
    fields: {
      limit: 'Maximum number of events. Default: 10.',
      wait_s: 'Seconds to wait for the first event. Default: 0.',
    },
    example: { bearer: '$service_token', body: { limit: 10, wait_s: 1 } },
  }),
  defineOperation('POST /events/ack', {
    summary: 'Acknowledges events so that they are not redelivered',
    ...subscriberAccess,
    body: z.strictObject({ receipts: zReceipts }),
    fields: { receipts: RECEIPTS_HELP },
    example: { bearer: '$service_token', body: { receipts: EXAMPLE_RECEIPTS } },
  }),
  defineOperation('POST /events/reject', {
    summary: 'Turns events into dead letters at once, because no retry can succeed',
    ...subscriberAccess,
    body: z.strictObject({ receipts: zReceipts, reason: secretField(z.string()).optional() }),
    fields: {
      receipts: RECEIPTS_HELP,
      reason: `What is wrong with the events. The dead letters keep ${LIMITS.rejectionChars} characters of it.`,
    },
    example: { bearer: '$service_token', body: { receipts: EXAMPLE_RECEIPTS, reason: 'no such order' } },
  }),
  defineOperation('POST /events/delay', {
    summary: 'Sets when events are redelivered, to retry them later or to get more time for them',
    ...subscriberAccess,
    body: z.strictObject({ receipts: zReceipts, delay_s: int({ min: 0, max: LIMITS.eventDelayMs / 1000 }) }),
    fields: {
      receipts: RECEIPTS_HELP,
      delay_s:
        'Seconds from now until the attempt ends, up to a day. After its last attempt, an event becomes a dead letter.',
    },
    example: { bearer: '$service_token', body: { receipts: EXAMPLE_RECEIPTS, delay_s: 300 } },
  }),
] as const;
