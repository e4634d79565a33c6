import { z } from 'zod';
import { int, zValue } from '../codec.ts';
import { LIMITS } from '../limits.ts';
import { zServiceEventType } from '../service-events.ts';
import { zServiceName } from '../workload.ts';
import { pageOf, secretField, zPageQuery, zTimeAsked } from './common.ts';
import { zEnrolment, zEnrolmentCreate } from './identity.ts';
import { operation } from './operation.ts';

/** A type of events that a service may publish. Without a schema, its data may be anything. */
const zServiceType = z.strictObject({
  type: zServiceEventType,
  /** A JSON Schema of draft 2020-12, or of draft-07 when its `$schema` says so. */
  schema: zValue.optional(),
});
export type ServiceType = z.infer<typeof zServiceType>;

const zServiceTypes = z
  .array(zServiceType)
  .max(LIMITS.typesPerService, `more than ${LIMITS.typesPerService} types`)
  .refine((types) => new Set(types.map(({ type }) => type)).size === types.length, 'a type is listed twice');

/** `POST /services` */
export const zServiceCreate = z.strictObject({ id: zServiceName, types: zServiceTypes });

/** `PUT /services/{id}` */
export const zServiceUpdate = z.strictObject({ types: zServiceTypes });

export const zServiceView = z.strictObject({
  id: z.string(),
  types: z.array(z.strictObject({ type: z.string(), schema: zValue.optional() })),
  /** Of hosts that have an identity of this service, or may come for one. */
  enrolment_ids: z.array(z.string()),
  clock: int(),
  etag: z.string(),
});
export const zServicePage = pageOf(zServiceView);

/** `POST /events`: one event, as CloudEvents has it; its source is the caller's. */
export const zEventPublish = z.strictObject({
  /** The same for every try of one event: what is sent twice is stored once. */
  id: z.string().regex(/^[\x21-\x7e]{1,128}$/u, 'id must be 1–128 visible ASCII characters'),
  type: zServiceEventType,
  /** What it is about. */
  subject: z
    .string()
    .max(LIMITS.nameBytes, `subject is longer than ${LIMITS.nameBytes} characters`)
    // A hook gets it in a variable, which can hold no NUL.
    .refine((text) => !/\p{Cc}/u.test(text), 'subject holds a control character')
    .optional(),
  /** When it happened; now, unless it says so. */
  time: zTimeAsked.optional(),
  /** Anything may be in it, so no record shows it. */
  data: secretField(zValue).optional(),
});
export type EventPublish = z.infer<typeof zEventPublish>;

export const zEventPublished = z.strictObject({
  id: z.string(),
  /** It was stored before, with this id. */
  duplicate: z.boolean(),
});

export const SERVICE_OPERATIONS = [
  operation('POST /services', {
    summary: 'Registers a service, with the types of events it may publish',
    permission: 'service:write',
    scope: 'estate',
    body: zServiceCreate,
    answer: zServiceView,
    status: 201,
    fields: { id: 'Name of the service: a letter, then letters, digits and `-`.' },
    example: {
      body: {
        id: 'shop',
        types: [
          { type: 'order.placed', schema: { type: 'object', properties: { total: { type: 'integer' } } } },
          { type: 'order.paid' },
        ],
      },
    },
  }),
  operation('GET /services', {
    summary: 'Lists services',
    permission: 'estate:read',
    scope: 'estate',
    query: zPageQuery,
    answer: zServicePage,
    example: { query: { limit: '100' } },
  }),
  operation('GET /services/:id', {
    summary: 'Shows one service with its enrolments',
    permission: 'estate:read',
    scope: 'estate',
    answer: zServiceView,
    example: { params: { id: 'shop' } },
  }),
  operation('PUT /services/:id', {
    summary: 'Changes the event types of a service',
    permission: 'service:write',
    scope: 'estate',
    body: zServiceUpdate,
    answer: zServiceView,
    example: {
      params: { id: 'shop' },
      ifMatch: '/services/shop',
      body: {
        types: [
          { type: 'order.placed', schema: { type: 'object', properties: { total: { type: 'integer' } } } },
        ],
      },
    },
  }),
  operation('DELETE /services/:id', {
    summary: 'Deletes a service. Its identities end at once',
    permission: 'service:write',
    scope: 'estate',
    example: { params: { id: 'shop' }, ifMatch: '/services/shop' },
  }),
  operation('POST /services/:id/enrolments', {
    summary: 'Creates a one-time token, with which a host of the service gets its identity',
    permission: 'service:write',
    scope: 'estate',
    idempotency: 'refused',
    body: zEnrolmentCreate,
    answer: zEnrolment,
    status: 201,
    fields: { expires_in_s: 'Seconds until the one-time token ends.' },
    example: {
      params: { id: 'shop' },
      body: { expires_in_s: 600 },
      keep: { service_enrolment_token: 'token', enrolment: 'id' },
    },
  }),
  operation('DELETE /services/:id/enrolments/:sid', {
    summary: 'Revokes the identity of one host at once',
    permission: 'service:write',
    scope: 'estate',
    example: { params: { id: 'shop', sid: '$enrolment' } },
  }),
  operation('POST /events', {
    summary:
      'Publishes an event of the service. The answer comes when it is stored: 201, or 200 if it was stored before',
    permission: 'event:publish',
    scope: 'none',
    body: zEventPublish,
    answer: zEventPublished,
    status: 201,
    otherStatus: 200,
    fields: { id: 'Id of the event, the same for every attempt.' },
    example: {
      bearer: '$service_token',
      body: { id: 'order-7-placed', type: 'order.placed', subject: '/orders/7', data: { total: 42 } },
    },
  }),
] as const;
