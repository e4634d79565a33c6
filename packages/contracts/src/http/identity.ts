import { z } from 'zod';
import { int, zValue } from '../bus/codec.ts';
import { zHostSecret } from '../identity/host-keys.ts';
import {
  ENROLLMENT_LIFETIME_MAX_S,
  zAudience,
  zWorkload,
  zWorkloadAlgorithm,
  zWorkloadTokenType,
} from '../identity/workload.ts';
import { documentedAs } from '../json-schema.ts';
import { zMinionId, zTaskId, zTgtType } from '../names.ts';
import { pageSchema, secretField, secretIfMarked, zPageQuery, zTime } from './common.ts';
import { defineOperation } from './operation.ts';

/** A workload's token, which is shown once and never stored. */
export const zIdentityToken = z.strictObject({
  token: secretField(z.string()),
  jti: z.string(),
  expires_at: zTime,
});

export const zIdentityView = z.strictObject({
  sub: z.string(),
  workload: zWorkload,
  /** The enrollment that the token came from, or null for a task's token. */
  sid: z.string().nullable(),
  jti: z.string(),
  expires_at: zTime,
});

/**
 * `POST /identity/renew`. `audience` requests a token for a third party, and a master can set `minion` to get a token
 * for one of its minions.
 */
export const zIdentityRenew = z
  .strictObject({
    audience: zAudience.optional(),
    algorithm: zWorkloadAlgorithm.optional(),
    type: zWorkloadTokenType.optional(),
    minion: zMinionId.optional(),
    task: zTaskId.optional(),
  })
  .optional();

/** `POST /identity/enrol`. The first token of a host that presented a one-time token. */
export const zIdentityEnrolled = zIdentityToken.extend({
  workload: zWorkload,
  key: secretField(z.string()).optional(),
});

/** A pillar as a workload receives it, with secrets decrypted. */
const zOwnPillar = z.strictObject({
  name: z.string(),
  tgt_type: zTgtType,
  value: secretField(zValue, secretIfMarked),
  is_secret: z.boolean(),
});

/**
 * `GET /identity/pillars`. A task gets its template's pillars, then its own, all read at one moment. A service gets its
 * merged pillars.
 */
export const zOwnPillars = z.strictObject({
  items: z.array(zOwnPillar),
  /** The names of pillars that are hidden or contain references. Only a merge can resolve these. */
  left_out: z.array(z.string()).optional(),
  clock: int(),
  /** Only for a service, which can send it in If-None-Match. */
  etag: z.string().optional(),
});

const MAX_WAIT_S = 30;
const zWaitText = documentedAs(
  z
    .string()
    .refine((text) => /^[0-9]{1,2}$/u.test(text) && Number(text) <= MAX_WAIT_S, `must be 0–${MAX_WAIT_S}`),
  { type: 'integer', minimum: 0, maximum: MAX_WAIT_S },
);

export const zOwnMinionPage = pageSchema(
  z.strictObject({ id: z.string(), collections: z.array(z.string()) }),
);

export const zEnrollmentCreate = z
  .strictObject({ expires_in_s: int({ min: 60, max: ENROLLMENT_LIFETIME_MAX_S }).optional() })
  .optional();

/** A one-time token, which is shown once. If the host is lost, revoke `id` from the master's tokens. */
export const zEnrollment = z.strictObject({
  id: z.string(),
  token: secretField(z.string()),
  expires_at: zTime,
});

export const IDENTITY_OPERATIONS = [
  defineOperation('GET /identity', {
    summary: 'Shows the identity that the token belongs to',
    permission: 'identity:self',
    scope: 'none',
    team: 'never',
    audited: { verb: 'get' },
    answer: zIdentityView,
    example: { bearer: '$task_token' },
  }),
  defineOperation('POST /identity/renew', {
    summary: "Renews a workload's token, or issues one for another audience",
    permission: 'identity:self',
    scope: 'none',
    team: 'never',
    idempotency: 'refused',
    body: zIdentityRenew,
    fields: {
      audience: 'Audience of the new token. Default: Colonnade.',
      algorithm: 'Signature algorithm for another audience. Default: `EdDSA`.',
      type: 'The `typ` header. `JWT` needs another audience. Default: `colonnade-workload+jwt`.',
      minion: 'The minion that gets the token. Only a master may set it.',
      task: 'For masters only: a task from `GET /identity/tasks`. Its `identity` block sets the audience and algorithm.',
    },
    answer: zIdentityToken,
    status: 201,
    example: { bearer: '$task_token', body: { algorithm: 'ES256' } },
  }),
  defineOperation('POST /identity/enrol', {
    summary: 'Exchanges a one-time token for the identity of a host',
    permission: 'identity:enrol',
    scope: 'none',
    team: 'never',
    idempotency: 'refused',
    body: z.strictObject({ secret: secretField(zHostSecret).optional() }).optional(),
    answer: zIdentityEnrolled,
    fields: {
      secret:
        'A random string chosen by the host. If set, the response includes a long-lived `key`, and the request can be retried.',
    },
    status: 201,
    example: { bearer: '$enrolment_token', keep: { master_token: 'token' } },
    moreExamples: [
      {
        bearer: '$service_enrolment_token',
        body: { secret: 'replace-this-with-32-random-characters' },
        keep: { service_token: 'token', service_key: 'key' },
      },
    ],
  }),
  defineOperation('POST /identity/token', {
    summary:
      "Exchanges a host's long-lived key for a 15-minute token. Also answers OAuth's client-credentials form, in OAuth's format",
    permission: 'identity:enrol',
    scope: 'none',
    team: 'never',
    idempotency: 'refused',
    answer: zIdentityToken,
    status: 201,
    example: { bearer: '$service_key' },
  }),
  defineOperation('GET /identity/pillars', {
    summary:
      "Shows the caller's own pillars, with secrets decrypted. A service gets its merged pillars, and can wait for them to change",
    permission: 'identity:pillars',
    scope: 'none',
    team: 'never',
    floor: true,
    query: z.strictObject({ wait_s: zWaitText.optional() }),
    conditions: {
      'If-None-Match':
        "For a service: the ETag of its last answer. The status is 304 if its pillars haven't changed.",
    },
    fields: { wait_s: 'For a service that sends `If-None-Match`: seconds to wait for a change. Default: 0.' },
    answer: zOwnPillars,
    otherStatus: 304,
    example: { bearer: '$task_token' },
  }),
  defineOperation('GET /identity/minions', {
    summary: 'Lists the minions of the calling master',
    permission: 'identity:minions',
    scope: 'none',
    team: 'never',
    query: zPageQuery,
    answer: zOwnMinionPage,
    example: { bearer: '$master_token', query: { limit: '100' } },
  }),
  defineOperation('GET /identity/minions/:id/pillars', {
    summary: "Shows one minion's own pillars to its master, with secrets decrypted",
    permission: 'identity:minions',
    scope: 'none',
    team: 'never',
    audited: { subresource: 'minions/pillars' },
    floor: true,
    answer: zOwnPillars,
    example: {
      after: ['PUT /masters/:master/minions/:id'],
      bearer: '$master_token',
      params: { id: 'web-1.example' },
    },
  }),
  defineOperation('GET /identity/tasks', {
    summary:
      "Lists the active tasks whose tokens the calling master delivers, with that master's minions in each",
    permission: 'identity:minions',
    scope: 'none',
    team: 'never',
    query: zPageQuery,
    answer: pageSchema(z.strictObject({ id: z.string(), minions: z.array(z.string()) })),
    example: { bearer: '$master_token', query: { limit: '100' } },
  }),
] as const;
