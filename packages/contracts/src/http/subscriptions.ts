import { z } from 'zod';
import { int, zValue } from '../codec.ts';
import { zEventPattern } from '../event-patterns.ts';
import { LIMITS } from '../limits.ts';
import { pageOf, secretField, zPageQuery, zTime, zTimeAsked } from './common.ts';
import { operation } from './operation.ts';
import { zScope } from './tokens.ts';

/** What a service receives, and how. */
export const zSubscription = z.strictObject({
  events: z.array(zEventPattern).min(1).max(LIMITS.patternsPerSubscription),
  scope: zScope.optional(),
  webhook: z.string().max(2048).optional(),
});
export type Subscription = z.infer<typeof zSubscription>;

/** What was accepted, but is probably not what the caller meant. Absent if there is nothing to say. */
export const zWarnings = z.array(z.string()).optional();

const zSubscriptionState = zSubscription.extend({
  waiting: int(),
  unacknowledged: int(),
  dead_letters: int(),
  /** Further events wait in their streams until the inbox has room. */
  is_full: z.boolean(),
  /** Events that wait in their streams for room in the inbox. A scope may leave out some of them. */
  waiting_in_streams: int(),
  /** The earliest time at which one of those events expires. */
  first_expires_at: zTime.optional(),
  /** Why the webhook last failed, and when. */
  last_error: z.string().optional(),
  last_error_at: zTime.optional(),
  /** When the webhook last took an event. */
  last_success_at: zTime.optional(),
  /** The webhook gets no request until then, because it answered with `Retry-After` or 410. */
  paused_until: zTime.optional(),
});

/** A CloudEvent. Its data may be anything, so no audit record shows it. */
const zEvent = secretField(zValue);
const zStoredEvent = z.strictObject({ number: int(), stored_at: zTime, event: zEvent });
/** `reason` is why the last attempt failed. A dead letter of an earlier release has neither field. */
const zDeadEvent = zStoredEvent.extend({ attempts: int().optional(), reason: z.string().optional() });
const zReceipt = z
  .string()
  .regex(/^[0-9]{1,20}(?:\.[0-9]{1,20}){4}$/u, 'is no receipt from POST /events/next');

const ofAdmin = { permission: 'service:write', scope: 'estate' } as const;
const ofSubscriber = { permission: 'event:receive', scope: 'none', floor: false } as const;
const params = { id: 'shop' };
const onLetters = {
  ...ofAdmin,
  body: z.strictObject({ number: int({ min: 1 }).optional() }).optional(),
  answer: z.strictObject({ count: int() }),
  fields: { number: 'Number of one dead letter. Default: all of them.' },
  example: { params, body: {} },
};

export const SUBSCRIPTION_OPERATIONS = [
  operation('PUT /services/:id/subscription', {
    summary: 'Sets which events a service receives, and ends a pause of its webhook',
    ...ofAdmin,
    body: zSubscription,
    answer: zSubscriptionState.extend({ warnings: zWarnings }),
    fields: {
      events: "Patterns: `pillar.*` for Colonnade's events, `shop:order.*` for those of a service.",
      scope: "Limits Colonnade's events to a part of the estate, like the scope of a role.",
      webhook: 'URL to which events are pushed. `WEBHOOK_ORIGINS` must allow it.',
    },
    ifMatch: '/services/:id',
    example: { params, body: { events: ['pillar.*', 'shop:order.*'] } },
  }),
  operation('GET /services/:id/subscription', {
    summary: 'Shows a subscription, and how many events wait in its inbox',
    permission: 'estate:read',
    scope: 'estate',
    answer: zSubscriptionState,
    example: { params },
  }),
  operation('DELETE /services/:id/subscription', {
    summary: 'Ends a subscription, and deletes its waiting events and dead letters',
    ...ofAdmin,
    ifMatch: '/services/:id',
    example: { params },
  }),
  operation('POST /services/:id/webhook-secret', {
    summary: "Shows the secret that signs the requests to a service's webhook",
    ...ofAdmin,
    idempotency: 'refused',
    answer: z.strictObject({ secret: secretField(z.string()) }),
    example: { params },
  }),
  operation('GET /services/:id/dead-letters', {
    summary: 'Lists the events that a subscriber did not acknowledge in any attempt',
    ...ofAdmin,
    query: zPageQuery,
    answer: pageOf(zDeadEvent),
    example: { params },
  }),
  operation('POST /services/:id/dead-letters/replay', {
    summary: 'Delivers dead letters to their subscriber again',
    ...onLetters,
  }),
  operation('POST /services/:id/dead-letters/discard', {
    summary: 'Deletes dead letters of a subscriber',
    ...onLetters,
    audited: { verb: 'delete' },
  }),
  operation('GET /events', {
    summary: 'Lists stored events, oldest first. A page may be empty and still have a next one',
    ...ofAdmin,
    query: zPageQuery.extend({ match: zEventPattern.optional(), since: zTimeAsked.optional() }),
    answer: pageOf(zStoredEvent),
    fields: {
      match: 'A pattern such as `pillar.*` or `shop:*`. Default: `*:*`, the events of all services.',
      since: 'Only events stored at this time or later.',
    },
    example: { query: { match: 'pillar.*' } },
  }),
  operation('POST /events/next', {
    summary: 'Takes the next events of the calling service. They come again unless it acknowledges them',
    ...ofSubscriber,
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
      limit: 'Events at most. Default: 10.',
      wait_s: 'Seconds to wait for a first event. Default: 0.',
    },
    example: { bearer: '$service_token', body: { limit: 10, wait_s: 1 } },
  }),
  operation('POST /events/ack', {
    summary: 'Acknowledges events, so that they do not come again',
    ...ofSubscriber,
    body: z.strictObject({ receipts: z.array(zReceipt).max(LIMITS.eventsPerRequest) }),
    fields: { receipts: 'The receipts that came with the events.' },
    example: { bearer: '$service_token', body: { receipts: ['1.1.1.1769860800000000000.0'] } },
  }),
] as const;
