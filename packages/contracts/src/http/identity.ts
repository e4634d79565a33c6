import { z } from 'zod';
import { int, zValue } from '../codec.ts';
import { zHostSecret } from '../host-keys.ts';
import { zMinionId, zTaskId, zTgtType } from '../names.ts';
import { ENROLMENT_LIFETIME_MAX_S, zAudience, zWorkload, zWorkloadAlgorithm } from '../workload.ts';
import { pageOf, secretField, secretIfMarked, zPageQuery, zTime } from './common.ts';
import { operation } from './operation.ts';

/** A token of a workload: shown once, kept nowhere. */
export const zIdentityToken = z.strictObject({
  token: secretField(z.string()),
  jti: z.string(),
  expires_at: zTime,
});

/** `GET /identity`: whose the token is. */
export const zIdentityView = z.strictObject({
  sub: z.string(),
  workload: zWorkload,
  /** The enrolment it came of; null for a task's. */
  sid: z.string().nullable(),
  jti: z.string(),
  expires_at: zTime,
});

/** `POST /identity/renew`. With an audience, a token for somebody else; with a minion, a master's for one of its own. */
export const zIdentityRenew = z
  .strictObject({
    audience: zAudience.optional(),
    algorithm: zWorkloadAlgorithm.optional(),
    minion: zMinionId.optional(),
    task: zTaskId.optional(),
  })
  .optional();

/** `POST /identity/enrol`: the first token of a host that came with a one-time token. */
export const zIdentityEnrolled = zIdentityToken.extend({
  workload: zWorkload,
  key: secretField(z.string()).optional(),
});

/** One pillar as a workload gets it: opened. */
const zOwnPillar = z.strictObject({
  name: z.string(),
  tgt_type: zTgtType,
  value: secretField(zValue, secretIfMarked),
  is_secret: z.boolean(),
});

/** `GET /identity/pillars`. A task gets its template's pillars, then its own, all read at one moment. */
export const zOwnPillars = z.strictObject({
  items: z.array(zOwnPillar),
  /** The names of the pillars that are hidden or have references. Only a minion's merge gives these. */
  left_out: z.array(z.string()).optional(),
  clock: int(),
});

/** `GET /identity/minions` */
export const zOwnMinionPage = pageOf(z.strictObject({ id: z.string(), collections: z.array(z.string()) }));

/** `POST /masters/{id}/enrolments` */
export const zEnrolmentCreate = z
  .strictObject({ expires_in_s: int({ min: 60, max: ENROLMENT_LIFETIME_MAX_S }).optional() })
  .optional();

/** A one-time token: shown once. `id` is what is deleted among the master's tokens when the host is lost. */
export const zEnrolment = z.strictObject({
  id: z.string(),
  token: secretField(z.string()),
  expires_at: zTime,
});

export const IDENTITY_OPERATIONS = [
  operation('GET /identity', {
    summary: 'Shows whose identity the token is',
    permission: 'identity:self',
    scope: 'none',
    audited: { verb: 'get' },
    answer: zIdentityView,
    example: { bearer: '$task_token' },
  }),
  operation('POST /identity/renew', {
    summary: 'Creates the next token of the workload, or one for another audience',
    permission: 'identity:self',
    scope: 'none',
    idempotency: 'refused',
    body: zIdentityRenew,
    fields: {
      audience: 'Audience of the new token. Default: Colonnade.',
      algorithm: 'Signature algorithm for another audience. Default: `EdDSA`.',
      minion: 'The minion that gets the token. Only a master may set it.',
      task: 'For masters only: a task of `GET /identity/tasks`. Its `identity` block sets audience and algorithm.',
    },
    answer: zIdentityToken,
    status: 201,
    example: { bearer: '$task_token', body: { algorithm: 'ES256' } },
  }),
  operation('POST /identity/enrol', {
    summary: 'Exchanges a one-time token for the identity of a host',
    permission: 'identity:enrol',
    scope: 'none',
    idempotency: 'refused',
    body: z.strictObject({ secret: secretField(zHostSecret).optional() }).optional(),
    answer: zIdentityEnrolled,
    fields: {
      secret:
        'Random text that the host has chosen. The answer then has a lasting `key`, and the request can be repeated.',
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
  operation('POST /identity/token', {
    summary: 'Exchanges the lasting key of a host for a token of 15 minutes',
    permission: 'identity:enrol',
    scope: 'none',
    idempotency: 'refused',
    answer: zIdentityToken,
    status: 201,
    example: { bearer: '$service_key' },
  }),
  operation('GET /identity/pillars', {
    summary: "Shows the caller's own pillars, with secrets decrypted",
    permission: 'identity:pillars',
    scope: 'none',
    floor: true,
    answer: zOwnPillars,
    example: { bearer: '$task_token' },
  }),
  operation('GET /identity/minions', {
    summary: 'Lists the minions of the calling master',
    permission: 'identity:minions',
    scope: 'none',
    query: zPageQuery,
    answer: zOwnMinionPage,
    example: { bearer: '$master_token', query: { limit: '100' } },
  }),
  operation('GET /identity/minions/:id/pillars', {
    summary: "Shows one minion's own pillars to its master, with secrets decrypted",
    permission: 'identity:minions',
    scope: 'none',
    audited: { subresource: 'minions/pillars' },
    floor: true,
    answer: zOwnPillars,
    example: {
      after: ['PUT /masters/:master/minions/:id'],
      bearer: '$master_token',
      params: { id: 'web-1.example' },
    },
  }),
  operation('GET /identity/tasks', {
    summary:
      'Lists the active tasks whose tokens the calling master delivers, each with the minions of that master',
    permission: 'identity:minions',
    scope: 'none',
    query: zPageQuery,
    answer: pageOf(z.strictObject({ id: z.string(), minions: z.array(z.string()) })),
    example: { bearer: '$master_token', query: { limit: '100' } },
  }),
] as const;
