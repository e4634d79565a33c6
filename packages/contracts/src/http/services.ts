import { z } from 'zod';
import { int, zValue } from '../bus/codec.ts';
import { UNSET_FIELDS_ATTRIBUTE, zServiceEventType } from '../events/service-events.ts';
import { zPlatformTrust } from '../identity/host-keys.ts';
import { zServiceName } from '../identity/workload.ts';
import { documentedAs, schemaRef } from '../json-schema.ts';
import { LIMITS } from '../limits.ts';
import { pageSchema, secretField, zPageQuery, zTimeInput, zWarnings } from './common.ts';
import { zEnrollment, zEnrollmentCreate } from './identity.ts';
import { zMinionPut } from './minions.ts';
import { defineOperation } from './operation.ts';
import { zSubscription } from './subscriptions.ts';

/** An event type that a service may publish. Without a schema, any data is accepted. */
const zPublishableEventType = z.strictObject({
  type: zServiceEventType,
  /** JSON Schema draft 2020-12, or draft-07 if `$schema` says so. */
  schema: zValue.optional(),
});
export type PublishableEventType = z.infer<typeof zPublishableEventType>;

const zServiceTypes = z
  .array(zPublishableEventType)
  .max(LIMITS.typesPerService, `more than ${LIMITS.typesPerService} types`)
  .refine((types) => new Set(types.map(({ type }) => type)).size === types.length, 'a type is listed twice');

export const zServiceCreate = z.strictObject({
  id: zServiceName,
  types: zServiceTypes,
  subscription: zSubscription.optional(),
});

export const zServiceUpdate = z
  .strictObject({ types: zServiceTypes.optional(), collections: zMinionPut.shape.collections.optional() })
  .refine(
    ({ types, collections }) => (types ?? collections) !== undefined,
    'give types, collections or both',
  );

export const zServiceView = z.strictObject({
  id: z.string(),
  types: z.array(z.strictObject({ type: z.string(), schema: zValue.optional() })),
  subscription: zSubscription.optional(),
  /** The collections whose pillars it reads, in merge order. Left out until it has been given a list. */
  collections: z.array(z.string()).optional(),
  /** The enrollments of hosts that have this service's identity or can request it. */
  enrolment_ids: z.array(z.string()),
  clock: int(),
  etag: z.string(),
});
export const zServicePage = pageSchema(zServiceView);

/** `POST /events`: the short form of an event. */
export const zEventPublish = z.strictObject({
  /** Must be the same for every attempt, so that an event that is sent twice is stored once. */
  id: z.string().regex(/^[\x21-\x7e]{1,128}$/u, 'id must be 1–128 visible ASCII characters'),
  type: zServiceEventType,
  subject: z
    .string()
    .max(LIMITS.nameBytes, `subject is longer than ${LIMITS.nameBytes} characters`)
    // Hooks receive the subject in an environment variable, which cannot contain NUL.
    .refine((text) => !/\p{Cc}/u.test(text), 'subject contains a control character')
    .optional(),
  /** Defaults to now. */
  time: zTimeInput.optional(),
  /** The data could contain anything, so it is kept out of audit records. */
  data: secretField(zValue).optional(),
  traceparent: z.string().optional(),
  tracestate: z.string().optional(),
});

const zAttribute = z
  .string()
  .min(1)
  .max(1024)
  .refine((text) => !/\p{Cc}/u.test(text), 'contains a control character');

/** An event in the CloudEvents 1.0 JSON format. Any other fields are extension attributes. */
export const zCloudEventPublish = zEventPublish
  .omit({ traceparent: true, tracestate: true })
  .extend({
    specversion: z.literal('1.0'),
    source: zAttribute,
    datacontenttype: zAttribute.optional(),
    data_base64: secretField(z.base64('must be base64')).optional(),
  })
  .catchall(zValue)
  .superRefine(({ data, data_base64, ...attributes }, context) => {
    const addProblem = (name: string, message: string) =>
      context.addIssue({ code: 'custom', path: [name.slice(0, 64)], message });
    if (data !== undefined && data_base64 !== undefined)
      addProblem('data', 'send data or data_base64, not both');
    for (const [name, value] of Object.entries(attributes)) {
      if (!/^[a-z0-9]{1,64}$/u.test(name))
        addProblem(name, 'an attribute name must be 1–64 characters from a–z 0–9');
      if (name === UNSET_FIELDS_ATTRIBUTE) addProblem(name, 'Colonnade sets this attribute');
      if (!['string', 'boolean', 'bigint'].includes(typeof value))
        addProblem(name, 'must be text, an integer, true or false');
    }
  });
export type SubmittedServiceEvent = z.infer<typeof zEventPublish> & {
  source?: string;
  data_base64?: string | undefined;
};

export const zEventPublished = z.strictObject({
  id: z.string(),
  /** True if an event with this ID was already stored. */
  duplicate: z.boolean(),
  warnings: zWarnings,
});

export const SERVICE_OPERATIONS = [
  defineOperation('POST /services', {
    summary: 'Registers a service and the event types that it may publish',
    permission: 'service:write',
    scope: 'estate',
    team: 'own',
    body: zServiceCreate,
    answer: zServiceView.extend({ warnings: zWarnings }),
    status: 201,
    fields: {
      id: 'Name of the service: a letter followed by letters, digits and `-`.',
      subscription: 'The events that the service receives, as in `PUT /services/:id/subscription`.',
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
  defineOperation('GET /services', {
    summary: 'Lists services',
    permission: 'estate:read',
    scope: 'estate',
    team: 'own',
    query: zPageQuery,
    answer: zServicePage,
    example: { query: { limit: '100' } },
  }),
  defineOperation('GET /services/:id', {
    summary: 'Shows one service with its enrollments',
    permission: 'estate:read',
    scope: 'estate',
    team: 'own',
    service: 'subscribed',
    answer: zServiceView,
    example: { params: { id: 'shop' } },
  }),
  defineOperation('PUT /services/:id', {
    summary: 'Changes the event types of a service, or the collections whose pillars it reads',
    permission: 'service:write',
    scope: 'estate',
    team: 'own',
    body: zServiceUpdate,
    answer: zServiceView.extend({ warnings: zWarnings }),
    ifMatch: '/services/:id',
    reviewable: true,
    fields: {
      types: 'The event types that it may publish. Default: unchanged.',
      collections:
        'The collections whose pillars it reads, of which later ones win. Each new one, and its ancestors, needs `secret:reveal`. Default: unchanged.',
    },
    example: {
      params: { id: 'shop' },
      body: {
        types: [
          { type: 'order.placed', schema: { type: 'object', properties: { total: { type: 'integer' } } } },
        ],
      },
    },
  }),
  defineOperation('DELETE /services/:id', {
    summary: 'Deletes a service with its memberships, and immediately revokes its identities',
    permission: 'service:write',
    scope: 'estate',
    team: 'own',
    ifMatch: '/services/:id',
    reviewable: true,
    example: { params: { id: 'shop' } },
  }),
  defineOperation('POST /services/:id/enrolments', {
    summary: "Creates a one-time token that one of the service's hosts can exchange for its identity",
    permission: 'service:write',
    scope: 'estate',
    team: 'own',
    idempotency: 'refused',
    body: zEnrollmentCreate,
    answer: zEnrollment,
    status: 201,
    fields: { expires_in_s: 'Seconds until the one-time token expires.' },
    example: {
      params: { id: 'shop' },
      body: { expires_in_s: 600 },
      keep: { service_enrolment_token: 'token', enrolment: 'id' },
    },
  }),
  defineOperation('POST /services/:id/trusts', {
    summary:
      'Enrolls every host that presents a matching platform token, such as that of a Kubernetes service account',
    permission: 'service:write',
    scope: 'estate',
    // A trust makes crypto-kms fetch from a URL that the caller chooses, and leaves it to an outside issuer to admit hosts.
    team: 'never',
    body: zPlatformTrust,
    answer: z.strictObject({ id: z.string(), key_prefix: z.string() }),
    status: 201,
    fields: {
      issuer: "The tokens' `iss` claim.",
      subject: "The tokens' `sub` claim.",
      audience: "The tokens' `aud` claim. Choose an audience that only Colonnade accepts.",
      jwks: "The issuer's public keys as a JSON string. Default: crypto-kms fetches them from the issuer.",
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
  defineOperation('DELETE /services/:id/enrolments/:sid', {
    summary: "Immediately revokes one host's identity",
    permission: 'service:write',
    scope: 'estate',
    team: 'own',
    example: { params: { id: 'shop', sid: '$enrolment' } },
  }),
  defineOperation('POST /events', {
    summary:
      'Publishes an event in this short form, or CloudEvents in structured, binary or batched mode. Returns 200 if the events were already stored',
    permission: 'event:publish',
    scope: 'none',
    team: 'never',
    body: zEventPublish,
    answer: documentedAs(
      z.union([zEventPublished, z.strictObject({ items: z.array(zEventPublished) })]),
      schemaRef('PublishResult'),
    ),
    status: 201,
    otherStatus: 200,
    fields: {
      type: "One of the service's event types.",
      subject: 'What the event is about.',
      time: 'When the event happened. Default: now.',
      data: "The event's data, up to 64 KiB.",
      traceparent: "The W3C trace that the event belongs to. Default: the request's header.",
      tracestate: 'The vendor data that goes with `traceparent`.',
      id: 'ID of the event. Use the same ID when you retry.',
    },
    example: {
      bearer: '$service_token',
      body: { id: 'order-7-placed', type: 'order.placed', subject: '/orders/7', data: { total: 42 } },
    },
  }),
] as const;
