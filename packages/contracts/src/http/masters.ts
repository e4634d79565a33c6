import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { MASTER_TOKEN_LIFETIME_S } from '../kms/kms.ts';
import { LIMITS } from '../limits.ts';
import { zEnvName, zMasterId } from '../names.ts';
import { pageSchema, secretField, zPageQuery, zTime, zWarnings } from './common.ts';
import { zForceQuery } from './effects.ts';
import { zEnrollment, zEnrollmentCreate } from './identity.ts';
import { defineOperation } from './operation.ts';

const zEnvs = z
  .array(zEnvName)
  .max(LIMITS.envsPerMaster, `more than ${LIMITS.envsPerMaster} environments`)
  .refine((envs) => new Set(envs).size === envs.length, 'an environment is listed twice');
const zOnUnknownMinion = z.enum(['register', 'refuse'], 'must be "register" or "refuse"');
const zServe = z.enum(['live', 'generation']);
/** The lifetime of a master's token in seconds, with the same bounds as in crypto-kms. */
const zTokenLifetime = int({ min: 60, max: MASTER_TOKEN_LIFETIME_S });

export const zMasterCreate = z.strictObject({
  id: zMasterId,
  envs: zEnvs.optional(),
  on_unknown_minion: zOnUnknownMinion.optional(),
  serve: zServe.optional(),
  token_lifetime_s: zTokenLifetime.optional(),
});

export const zMasterUpdate = z.strictObject({
  envs: zEnvs,
  on_unknown_minion: zOnUnknownMinion,
  serve: zServe.optional(),
});

export const zMasterView = z.strictObject({
  id: z.string(),
  envs: z.array(z.string()),
  on_unknown_minion: zOnUnknownMinion,
  /** If absent: `generation` while a node-ready hook is installed, and otherwise `live`. */
  serve: zServe.optional(),
  /** The `jti` of each token that is currently valid. */
  token_ids: z.array(z.string()),
  clock: int(),
  etag: z.string(),
});
export const zMasterPage = pageSchema(zMasterView);

/** One of a master's token IDs. An `enrollment` becomes an `identity`, which doesn't expire, once a host has used it. */
export const zCredential = z.strictObject({
  id: z.string(),
  /** Null until its next use if it wasn't recorded, as after a restore. */
  kind: z.enum(['token', 'enrollment', 'identity']).nullable(),
  expires_at: zTime.nullable(),
  last_used_at: zTime.nullable(),
});
export type CredentialKind = NonNullable<z.infer<typeof zCredential>['kind']>;

/** One of the hosts whose engine reports for a master. */
const zMasterHost = z.strictObject({
  name: z.string(),
  last_report_at: zTime,
  /** Null if the module doesn't report it. */
  module_version: z.string().nullable(),
  /** The findings of the host's setup checks. The level is `problem`, `warning` or `advice`. */
  findings: z.array(z.strictObject({ code: z.string(), level: z.string(), message: z.string() })),
});

/** A master's token, which is shown once and never stored. */
export const zMasterToken = z.strictObject({
  jti: z.string(),
  token: secretField(z.string()),
  expires_at: zTime,
});

/** Includes the credentials that a Salt admin needs to connect this master. They are shown only once. */
export const zMasterCreated = zMasterView.extend({
  token: zMasterToken,
  bridge: z.strictObject({
    redis_user: z.string(),
    redis_password: secretField(z.string()),
    /** Arguments for `ACL SETUSER <redis_user> …`, or join them with spaces for an aclfile. The password is hashed. */
    redis_acl_rules: secretField(z.array(z.string())),
    /** The master's option `bridge_key`, if the installation has a sealed bridge. */
    bridge_key: z.string().optional(),
  }),
});

export const zMasterTokenCreate = z.strictObject({ token_lifetime_s: zTokenLifetime.optional() }).optional();

export const MASTER_OPERATIONS = [
  defineOperation('POST /masters', {
    summary: 'Registers a logical master. Its token and Redis credentials are shown only once',
    permission: 'master:write',
    scope: 'estate',
    team: 'never',
    idempotency: 'refused',
    body: zMasterCreate,
    answer: zMasterCreated,
    status: 201,
    fields: { id: 'ID of the master.' },
    example: { body: { id: 'salt-west', envs: ['prod'] } },
    moreExamples: [{ body: { id: 'salt-north' } }, { body: { id: 'salt-south' } }],
  }),
  defineOperation('GET /masters', {
    summary: 'Lists masters',
    permission: 'estate:read',
    scope: 'estate',
    team: 'own',
    query: zPageQuery,
    answer: zMasterPage,
    example: { query: { limit: '100' } },
  }),
  defineOperation('GET /masters/:id', {
    summary: 'Shows one master',
    permission: 'estate:read',
    scope: 'estate',
    team: 'own',
    answer: zMasterView.extend({
      credentials: z.array(zCredential).optional(),
      hosts: z.array(zMasterHost).optional(),
    }),
    example: { params: { id: 'salt-west' } },
  }),
  defineOperation('PUT /masters/:id', {
    summary: "Changes a master's environments and how it handles unknown minions",
    permission: 'master:write',
    scope: 'estate',
    team: 'never',
    reviewable: true,
    query: zForceQuery,
    body: zMasterUpdate,
    answer: zMasterView.extend({ warnings: zWarnings }),
    ifMatch: '/masters/:id',
    example: {
      params: { id: 'salt-west' },
      body: { envs: ['prod', 'qa'], on_unknown_minion: 'refuse' },
    },
  }),
  defineOperation('DELETE /masters/:id', {
    summary: 'Deletes a master that has no minions, and revokes its tokens. Its Redis user is not removed',
    permission: 'master:write',
    scope: 'estate',
    team: 'never',
    ifMatch: '/masters/:id',
    example: { params: { id: 'salt-west' } },
  }),
  defineOperation('POST /masters/:id/tokens', {
    summary: 'Creates another token for a master. The token is shown only once',
    permission: 'master:write',
    scope: 'estate',
    team: 'never',
    idempotency: 'refused',
    body: zMasterTokenCreate,
    answer: zMasterToken,
    status: 201,
    example: { params: { id: 'salt-west' }, body: { token_lifetime_s: 86400 }, keep: { jti: 'jti' } },
  }),
  defineOperation('DELETE /masters/:id/tokens/:jti', {
    summary: "Revokes one of a master's tokens",
    permission: 'master:write',
    scope: 'estate',
    team: 'never',
    example: { params: { id: 'salt-west', jti: '$jti' } },
  }),
  defineOperation('POST /masters/:id/enrolments', {
    summary: "Creates a one-time token that one of the master's hosts can exchange for its identity",
    permission: 'master:write',
    scope: 'estate',
    team: 'never',
    idempotency: 'refused',
    body: zEnrollmentCreate,
    answer: zEnrollment,
    status: 201,
    fields: { expires_in_s: 'Seconds until the one-time token expires.' },
    example: { params: { id: 'salt-west' }, body: { expires_in_s: 600 }, keep: { enrolment_token: 'token' } },
  }),
] as const;
