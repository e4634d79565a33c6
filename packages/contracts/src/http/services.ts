import { z } from 'zod';
import { int, zValue } from '../codec.ts';
import { zPlatformTrust } from '../host-keys.ts';
import { LIMITS } from '../limits.ts';
import { UNSET_ATTRIBUTE, zServiceEventType } from '../service-events.ts';
import { zServiceName } from '../workload.ts';
import { pageOf, secretField, zPageQuery, zTimeAsked } from './common.ts';
import { zEnrolment, zEnrolmentCreate } from './identity.ts';
import { operation } from './operation.ts';
import { zSubscription, zWarnings } from './subscriptions.ts';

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
export const zServiceCreate = z.strictObject({
  id: zServiceName,
  types: zServiceTypes,
  subscription: zSubscription.optional(),
});

/** `PUT /services/{id}` */
export const zServiceUpdate = z.strictObject({ types: zServiceTypes });

export const zServiceView = z.strictObject({
  id: z.string(),
  types: z.array(z.strictObject({ type: z.string(), schema: zValue.optional() })),
  subscription: zSubscription.optional(),
  /** The enrolments of hosts that have an identity of this service, or may ask for one. */
  enrolment_ids: z.array(z.string()),
  clock: int(),
  etag: z.string(),
});
export const zServicePage = pageOf(zServiceView);

/** `POST /events`: the short form of an event. */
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

const zAttribute = z
  .string()
  .min(1)
  .max(1024)
  .refine((text) => !/\p{Cc}/u.test(text), 'holds a control character');

/** An event in the JSON format of CloudEvents 1.0. Further fields are extension attributes. */
export const zCloudEventPublish = zEventPublish
  .extend({
    specversion: z.literal('1.0'),
    source: zAttribute,
    datacontenttype: zAttribute.optional(),
    data_base64: secretField(z.base64('must be base64')).optional(),
  })
  .catchall(zValue)
  .superRefine(({ data, data_base64, ...attributes }, context) => {
    const refuse = (name: string, message: string) =>
      context.addIssue({ code: 'custom', path: [name.slice(0, 64)], message });
    if (data !== undefined && data_base64 !== undefined) refuse('data', 'send data or data_base64, not both');
    for (const [name, value] of Object.entries(attributes)) {
      if (!/^[a-z0-9]{1,64}$/u.test(name)) refuse(name, 'the name of an attribute is 1–64 of a–z 0–9');
      if (['clock', 'incarnation', UNSET_ATTRIBUTE].includes(name))
        refuse(name, 'Colonnade sets this attribute');
      if (!['string', 'boolean', 'bigint'].includes(typeof value))
        refuse(name, 'must be text, an integer, true or false');
    }
  });
export type SentEvent = z.infer<typeof zEventPublish> & { source?: string; data_base64?: string | undefined };

export const zEventPublished = z.strictObject({
  id: z.string(),
  /** It was stored before, with this id. */
  duplicate: z.boolean(),
  warnings: zWarnings,
});

export const SERVICE_OPERATIONS = [
  operation('POST /services', {
    summary: 'Registers a service, with the types of events it may publish',
    permission: 'service:write',
    scope: 'estate',
    body: zServiceCreate,
    answer: zServiceView.extend({ warnings: zWarnings }),
    status: 201,
    fields: {
      id: 'Name of the service: a letter, then letters, digits and `-`.',
      subscription: 'What it receives, as in `PUT /services/:id/subscription`.',
    },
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
    ifMatch: '/services/:id',
    example: {
      params: { id: 'shop' },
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
    ifMatch: '/services/:id',
    example: { params: { id: 'shop' } },
  }),
  operation('POST /services/:id/enrolments', {
    summary: 'Creates a one-time token, with which a host of the service gets its identity',
    permission: 'service:write',
    scope: 'estate',
    idempotency: 'refused',
    body: zEnrolmentCreate,
    answer: zEnrolment,
    status: 201,
    fields: { expires_in_s: 'Seconds until the one-time token expires.' },
    example: {
      params: { id: 'shop' },
      body: { expires_in_s: 600 },
      keep: { service_enrolment_token: 'token', enrolment: 'id' },
    },
  }),
  operation('POST /services/:id/trusts', {
    summary:
      'Enrols every host that has a matching token of a platform, such as a Kubernetes service account',
    permission: 'service:write',
    scope: 'estate',
    body: zPlatformTrust,
    answer: z.strictObject({ id: z.string(), key_prefix: z.string() }),
    status: 201,
    fields: {
      issuer: '`iss` of the tokens.',
      subject: '`sub` of the tokens.',
      audience: '`aud` of the tokens. Choose one that only Colonnade accepts.',
      jwks: "The issuer's public keys as JSON text. Default: crypto-kms reads them from the issuer.",
    },
    example: {
      params: { id: 'shop' },
      body: {
        issuer: 'https://cluster.example',
        subject: 'system:serviceaccount:shop:web',
        audience: 'colonnade',
      },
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
      'Publishes an event in this short form, or CloudEvents in structured, binary or batched mode. 200 means that they were stored before',
    permission: 'event:publish',
    scope: 'none',
    body: zEventPublish,
    answer: z.union([zEventPublished, z.strictObject({ items: z.array(zEventPublished) })]),
    status: 201,
    otherStatus: 200,
    fields: {
      type: 'One of the types of the service.',
      subject: 'What the event is about.',
      time: 'When it happened. Default: now.',
      data: 'Data of the event, up to 64 KiB.',
      id: 'Id of the event, the same for every attempt.',
    },
    example: {
      bearer: '$service_token',
      body: { id: 'order-7-placed', type: 'order.placed', subject: '/orders/7', data: { total: 42 } },
    },
  }),
] as const;
