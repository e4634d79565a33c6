import { z } from 'zod';
import { int } from '../codec.ts';
import { LIMITS } from '../limits.ts';
import { zCollectionId, zPillarName, zTgtType, zUserSub } from '../names.ts';
import { pageOf, secretField, zPageQuery, zTime } from './common.ts';
import { operation } from './operation.ts';
import { ROLES } from './roles.ts';

export const zRole = z.enum(ROLES, `must be one of ${ROLES.join(', ')}`);

/** Roles that make sense for a part of the estate; what only an admin may do has no target. */
export const SCOPED_ROLES = [
  'viewer',
  'editor',
  'secret-reader',
] as const satisfies readonly (typeof ROLES)[number][];

function scopeList<S extends z.ZodType>(item: S, what: string) {
  return z
    .array(item)
    .min(1, `${what} is empty, so the role would apply to nothing: leave it out`)
    .max(LIMITS.scopeEntries, `${what} has more than ${LIMITS.scopeEntries} entries`)
    .optional();
}

/** What a role with a scope holds for: what all of these say. */
const SCOPE_FIELDS = {
  tgt_types: scopeList(zTgtType, 'tgt_types'),
  collections: scopeList(zCollectionId, 'collections'),
  name_prefixes: scopeList(zPillarName, 'name_prefixes'),
};
/** A scope without its role, as crypto-kms keeps it for a token that may reveal. */
export const zScope = z.strictObject(SCOPE_FIELDS);
export type Scope = z.infer<typeof zScope>;

/**
 * A role for a part of the estate: for what all the given fields hold. `collections`: pillars of these collections and
 * of all below them. `name_prefixes`: pillars whose names begin with one of these.
 */
export const zScopedRole = z
  .strictObject({
    role: z.enum(
      SCOPED_ROLES,
      `must be one of ${SCOPED_ROLES.join(', ')}; an admin has no scope, nor has an auditor`,
    ),
    ...SCOPE_FIELDS,
  })
  .refine(
    ({ tgt_types, collections, name_prefixes }) =>
      tgt_types !== undefined || collections !== undefined || name_prefixes !== undefined,
    'a scope is missing: tgt_types, collections or name_prefixes',
  );
export type ScopedRole = z.infer<typeof zScopedRole>;

/** A person or job, as its issuer knows it. Compare issuer and subject, never names. */
export const zSignInIdentity = z.strictObject({
  kind: z.enum(['person', 'ci']),
  issuer: z.string(),
  subject: z.string(),
});
export type SignInIdentity = z.infer<typeof zSignInIdentity>;

/** These fields name the person or job behind a token. An answer leaves out what it does not have. */
export const BEHIND_TOKEN = {
  /** Only a sign-in has it. */
  identity: zSignInIdentity.optional(),
  /** This signed-in person created the API token, or the first token that led to it. */
  made_by: zSignInIdentity.optional(),
};

/** The annotations of an audit record that say who is behind a token. */
export function identityNotes(caller: {
  identity?: SignInIdentity | undefined;
  madeBy?: SignInIdentity | undefined;
}): Record<string, string> {
  const who = caller.identity ?? caller.madeBy;
  if (who === undefined) return {};
  const prefix = caller.identity === undefined ? 'colonnade/made-by' : 'colonnade/identity';
  return {
    [`${prefix}-kind`]: who.kind,
    [`${prefix}-issuer`]: who.issuer,
    [`${prefix}-subject`]: who.subject,
  };
}

/** `POST /tokens`. Without expires_in_s the token lives for `max_token_days`, or else until it is deleted. */
export const zTokenCreate = z
  .strictObject({
    sub: zUserSub,
    /** For the whole estate. */
    roles: z
      .array(zRole)
      .max(ROLES.length)
      .refine((roles) => new Set(roles).size === roles.length, 'a role is listed twice')
      .optional(),
    scoped_roles: z
      .array(zScopedRole)
      .max(LIMITS.scopedRoles, `more than ${LIMITS.scopedRoles} scoped roles`)
      .optional(),
    expires_in_s: int({ min: 60, max: 10 * 366 * 86400 }).optional(),
  })
  .refine(({ roles = [], scoped_roles = [] }) => roles.length + scoped_roles.length > 0, {
    message: 'a token needs a role',
    path: ['roles'],
  })
  .meta({ if: { required: ['scoped_roles'] }, else: { required: ['roles'] } });

export const zTokenView = z.strictObject({
  id: z.string(),
  sub: z.string(),
  /** For the whole estate. */
  roles: z.array(zRole),
  scoped_roles: z.array(zScopedRole),
  created_at: zTime,
  expires_at: zTime.nullable(),
  /** Exact to a minute; null: never. */
  last_used_at: zTime.nullable(),
  ...BEHIND_TOKEN,
});

/** The token itself: shown once, only its hash is kept. */
export const zTokenCreated = zTokenView.extend({ token: secretField(z.string()) });
export const zTokenPage = pageOf(zTokenView);

const zJti = z.string().min(1, 'jti is empty').max(512, 'jti is too long');

/** `POST /revocations`: all tokens that the issuer has given a user so far, or one token. */
export const zRevocationCreate = z
  .strictObject({
    sub: z.string().min(1, 'sub is empty').max(1024, 'sub is too long').optional(),
    jti: zJti.optional(),
  })
  .refine(
    ({ sub, jti }) => (sub === undefined) !== (jti === undefined),
    'exactly one of sub and jti is required',
  )
  .meta({ minProperties: 1, maxProperties: 1 });

export const zRevocationView = z.strictObject({
  id: z.string(),
  sub: z.string().nullable(),
  jti: z.string().nullable(),
  revoked_at: zTime,
  /** From then on no token it is about is young enough anyway. */
  ends_at: zTime,
});
export const zRevocationPage = pageOf(zRevocationView);

export const TOKEN_OPERATIONS = [
  operation('POST /tokens', {
    summary: 'Creates an API token, shown once',
    permission: 'token:write',
    scope: 'estate',
    idempotency: 'refused',
    body: zTokenCreate,
    answer: zTokenCreated,
    status: 201,
    fields: {
      roles: 'Roles for the whole estate.',
      sub: 'The user. Where people sign in, it begins with `token/`.',
      expires_in_s: 'Seconds until it expires. Default and maximum: `max_token_days`. Without that, never.',
      scoped_roles: 'Roles for a part of the estate.',
    },
    example: {
      body: {
        sub: 'ann',
        roles: ['viewer'],
        expires_in_s: 86400,
        scoped_roles: [{ role: 'editor', collections: ['web'], name_prefixes: ['app_'] }],
      },
      keep: { token: 'id' },
    },
  }),
  operation('GET /tokens', {
    summary: 'Lists API tokens and sign-ins, without their secrets',
    permission: 'token:read',
    scope: 'estate',
    floor: true,
    query: zPageQuery,
    answer: zTokenPage,
  }),
  operation('DELETE /tokens/:id', {
    summary: 'Revokes an API token from the next request on. An admin token needs another valid admin token',
    permission: 'token:write',
    scope: 'estate',
    example: { params: { id: '$token' } },
  }),
  operation('POST /revocations', {
    summary: 'Revokes tokens of the OpenID Connect issuer: all of a user up to now, or one',
    permission: 'token:write',
    scope: 'estate',
    body: zRevocationCreate,
    answer: zRevocationView,
    status: 201,
    fields: {
      jti: 'Refuse this one token.',
      sub: 'Refuse all tokens that this user has now, and end their sign-ins. This or `jti` is required.',
    },
    example: { body: { sub: 'ann' }, keep: { revocation_token: 'id' } },
  }),
  operation('GET /revocations', {
    summary: 'Lists revocations',
    permission: 'token:read',
    scope: 'estate',
    floor: true,
    query: zPageQuery,
    answer: zRevocationPage,
  }),
  operation('DELETE /revocations/:id', {
    summary: 'Deletes a revocation',
    permission: 'token:write',
    scope: 'estate',
    example: { params: { id: '$revocation_token' } },
  }),
] as const;
