import { z } from 'zod';
import { int } from '../codec.ts';
import { LIMITS } from '../limits.ts';
import { zEnvName, zMasterId } from '../names.ts';
import { pageOf, secretField, zPageQuery, zTime } from './common.ts';
import { zEnrolment, zEnrolmentCreate } from './identity.ts';
import { operation } from './operation.ts';

const zEnvs = z
  .array(zEnvName)
  .max(LIMITS.envsPerMaster, `more than ${LIMITS.envsPerMaster} environments`)
  .refine((envs) => new Set(envs).size === envs.length, 'an environment is listed twice');
const zOnUnknownMinion = z.enum(['register', 'refuse'], 'must be "register" or "refuse"');
const zServe = z.enum(['live', 'generation']);
/** Seconds a master's token lives; the bounds are those of crypto-kms. */
const zTokenLifetime = int({ min: 60, max: 366 * 86400 });

/** `POST /masters` */
export const zMasterCreate = z.strictObject({
  id: zMasterId,
  envs: zEnvs.optional(),
  on_unknown_minion: zOnUnknownMinion.optional(),
  serve: zServe.optional(),
  token_lifetime_s: zTokenLifetime.optional(),
});

/** `PUT /masters/{id}` */
export const zMasterUpdate = z.strictObject({
  envs: zEnvs,
  on_unknown_minion: zOnUnknownMinion,
  serve: zServe.optional(),
});

export const zMasterView = z.strictObject({
  id: z.string(),
  envs: z.array(z.string()),
  on_unknown_minion: zOnUnknownMinion,
  /** Absent: `live`. */
  serve: zServe.optional(),
  /** jti of the tokens that are valid now. */
  token_ids: z.array(z.string()),
  clock: int(),
  etag: z.string(),
});
export const zMasterPage = pageOf(zMasterView);

/** A master's token: shown once, kept nowhere. */
export const zMasterToken = z.strictObject({
  jti: z.string(),
  token: secretField(z.string()),
  expires_at: zTime,
});

/** What a Salt admin needs to connect this master: shown once. */
export const zMasterCreated = zMasterView.extend({
  token: zMasterToken,
  bridge: z.strictObject({
    redis_user: z.string(),
    redis_password: secretField(z.string()),
    /** For `ACL SETUSER <redis_user> …`, or joined with blanks in an aclfile; the password only as its hash. */
    redis_acl_rules: secretField(z.array(z.string())),
    /** The master's option `bridge_key`, if the installation has a sealed bridge. */
    bridge_key: z.string().optional(),
  }),
});

/** `POST /masters/{id}/tokens` */
export const zMasterTokenCreate = z.strictObject({ token_lifetime_s: zTokenLifetime.optional() }).optional();

export const MASTER_OPERATIONS = [
  operation('POST /masters', {
    summary: 'Registers a logical master. Its token and its Redis user are shown once',
    permission: 'master:write',
    scope: 'estate',
    idempotency: 'refused',
    body: zMasterCreate,
    answer: zMasterCreated,
    status: 201,
    fields: { id: 'Id of the master.' },
    example: { body: { id: 'salt-west', envs: ['prod'] } },
    moreExamples: [{ body: { id: 'salt-north' } }, { body: { id: 'salt-south' } }],
  }),
  operation('GET /masters', {
    summary: 'Lists masters',
    permission: 'estate:read',
    scope: 'estate',
    query: zPageQuery,
    answer: zMasterPage,
    example: { query: { limit: '100' } },
  }),
  operation('GET /masters/:id', {
    summary: 'Shows one master',
    permission: 'estate:read',
    scope: 'estate',
    answer: zMasterView,
    example: { params: { id: 'salt-west' } },
  }),
  operation('PUT /masters/:id', {
    summary: 'Changes the environments of a master, and what happens to unknown minions',
    permission: 'master:write',
    scope: 'estate',
    reviewable: true,
    body: zMasterUpdate,
    answer: zMasterView,
    ifMatch: '/masters/:id',
    example: {
      params: { id: 'salt-west' },
      body: { envs: ['prod', 'qa'], on_unknown_minion: 'refuse' },
    },
  }),
  operation('DELETE /masters/:id', {
    summary: 'Deletes a master that has no minions, and revokes its tokens. Its Redis user stays',
    permission: 'master:write',
    scope: 'estate',
    ifMatch: '/masters/:id',
    example: { params: { id: 'salt-west' } },
  }),
  operation('POST /masters/:id/tokens', {
    summary: 'Creates another token of a master, shown once',
    permission: 'master:write',
    scope: 'estate',
    idempotency: 'refused',
    body: zMasterTokenCreate,
    answer: zMasterToken,
    status: 201,
    example: { params: { id: 'salt-west' }, body: { token_lifetime_s: 86400 }, keep: { jti: 'jti' } },
  }),
  operation('DELETE /masters/:id/tokens/:jti', {
    summary: 'Revokes a token of a master',
    permission: 'master:write',
    scope: 'estate',
    example: { params: { id: 'salt-west', jti: '$jti' } },
  }),
  operation('POST /masters/:id/enrolments', {
    summary: 'Creates a one-time token, with which a host of the master gets its identity',
    permission: 'master:write',
    scope: 'estate',
    idempotency: 'refused',
    body: zEnrolmentCreate,
    answer: zEnrolment,
    status: 201,
    fields: { expires_in_s: 'Seconds until the one-time token expires.' },
    example: { params: { id: 'salt-west' }, body: { expires_in_s: 600 }, keep: { enrolment_token: 'token' } },
  }),
] as const;
