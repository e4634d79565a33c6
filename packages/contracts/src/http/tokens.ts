import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { zTeamName } from '../identity/teams.ts';
import { LIMITS } from '../limits.ts';
import { zCollectionId, zMasterId, zPillarName, zTgtType, zUserSub } from '../names.ts';
import { pageSchema, secretField, zPageQuery, zTime, zWarnings } from './common.ts';
import { defineOperation } from './operation.ts';
import { ROLES } from './roles.ts';

export const zRole = z.enum(ROLES, `must be one of ${ROLES.join(', ')}`);

/** The roles that can be limited to part of the estate. Admin-only actions have no target to limit. */
export const SCOPED_ROLES = [
  'viewer',
  'editor',
  'secret-reader',
] as const satisfies readonly (typeof ROLES)[number][];

function scopeList<S extends z.ZodType>(item: S, label: string) {
  return z
    .array(item)
    .min(1, `${label} is empty, so the role would apply to nothing: leave it out`)
    .max(LIMITS.scopeEntries, `${label} has more than ${LIMITS.scopeEntries} entries`)
    .optional();
}

/** A scoped role applies only to targets that match all of the given fields. */
const SCOPE_FIELDS = {
  tgt_types: scopeList(zTgtType, 'tgt_types'),
  collections: scopeList(zCollectionId, 'collections'),
  name_prefixes: scopeList(zPillarName, 'name_prefixes'),
};
/** A scope without its role, as crypto-kms stores it for a token that can reveal secrets. */
export const zRoleScope = z.strictObject(SCOPE_FIELDS);
export type RoleScope = z.infer<typeof zRoleScope>;

/**
 * A role limited to the pillars that match all of the given fields. `collections` includes descendants, and
 * `name_prefixes` matches names that start with any of the prefixes.
 */
export const zScopedRole = z
  .strictObject({
    role: z.enum(
      SCOPED_ROLES,
      `must be one of ${SCOPED_ROLES.join(', ')}; admin and auditor roles cannot have a scope`,
    ),
    ...SCOPE_FIELDS,
  })
  .refine(
    ({ tgt_types, collections, name_prefixes }) =>
      tgt_types !== undefined || collections !== undefined || name_prefixes !== undefined,
    'a scoped role needs tgt_types, collections or name_prefixes',
  );
export type ScopedRole = z.infer<typeof zScopedRole>;

/** A role for whatever a team owns. It is never part of a scope. */
export const zTeamRole = z.strictObject({
  role: z.enum(SCOPED_ROLES, `must be one of ${SCOPED_ROLES.join(', ')}; a team has no admins or auditors`),
  team: zTeamName,
});
export type TeamRole = z.infer<typeof zTeamRole>;

/** Returns a phrase such as `editor of web, app_*` or `viewer of team db`. */
export function describeRole(narrowRole: ScopedRole | TeamRole): string {
  if ('team' in narrowRole) return `${narrowRole.role} of team ${narrowRole.team}`;
  const { role, collections = [], tgt_types = [], name_prefixes = [] } = narrowRole;
  return `${role} of ${[...collections, ...tgt_types, ...name_prefixes.map((prefix) => `${prefix}*`)].join(', ')}`;
}

/** A person or job, as its issuer knows it. Compare issuer and subject, never names. */
export const zSignInIdentity = z.strictObject({
  kind: z.enum(['person', 'ci']),
  issuer: z.string(),
  subject: z.string(),
});
export type SignInIdentity = z.infer<typeof zSignInIdentity>;

/** The fields that identify the person or job behind a token. Responses omit those that do not apply. */
export const TOKEN_IDENTITY_FIELDS = {
  /** Present only for a sign-in. */
  identity: zSignInIdentity.optional(),
  /** The signed-in person who created this API token, either directly or through a chain of tokens. */
  made_by: zSignInIdentity.optional(),
};

/** Returns the audit record annotations that identify the person or job behind a token. */
export function buildIdentityAnnotations(caller: {
  identity?: SignInIdentity | undefined;
  madeBy?: SignInIdentity | undefined;
}): Record<string, string> {
  const identity = caller.identity ?? caller.madeBy;
  if (identity === undefined) return {};
  const prefix = caller.identity === undefined ? 'colonnade/made-by' : 'colonnade/identity';
  return {
    [`${prefix}-kind`]: identity.kind,
    [`${prefix}-issuer`]: identity.issuer,
    [`${prefix}-subject`]: identity.subject,
  };
}

/**
 * `POST /tokens`. Without `expires_in_s`, the token lasts for `max_token_days` if that is set, or until it is deleted.
 */
export const zTokenCreate = z
  .strictObject({
    sub: zUserSub,
    /** The roles that apply to the whole estate. */
    roles: z
      .array(zRole)
      .max(ROLES.length)
      .refine((roles) => new Set(roles).size === roles.length, 'a role is listed twice')
      .optional(),
    scoped_roles: z
      .array(zScopedRole)
      .max(LIMITS.scopedRoles, `more than ${LIMITS.scopedRoles} scoped roles`)
      .optional(),
    team_roles: z
      .array(zTeamRole)
      .max(LIMITS.scopedRoles, `more than ${LIMITS.scopedRoles} team roles`)
      .optional(),
    inventories_of: zMasterId.optional(),
    expires_in_s: int({ min: 60, max: 10 * 366 * 86400 }).optional(),
  })
  .refine((token) => hasRole(token) || token.inventories_of !== undefined, {
    message: 'a token needs a role',
    path: ['roles'],
  })
  .refine((token) => !hasRole(token) || token.inventories_of === undefined, {
    message: "a token for a master's inventories cannot have a role",
    path: ['inventories_of'],
  })
  .meta({
    if: {
      anyOf: [{ required: ['scoped_roles'] }, { required: ['team_roles'] }, { required: ['inventories_of'] }],
    },
    else: { required: ['roles'] },
  });

function hasRole(
  token: Partial<Record<'roles' | 'scoped_roles' | 'team_roles', unknown[] | undefined>>,
): boolean {
  return Boolean(token.roles?.length || token.scoped_roles?.length || token.team_roles?.length);
}

export const zTokenView = z.strictObject({
  id: z.string(),
  sub: z.string(),
  /** The roles that apply to the whole estate. */
  roles: z.array(zRole),
  scoped_roles: z.array(zScopedRole),
  /** Present if the token has a role in a team. */
  team_roles: z.array(zTeamRole).optional(),
  /** Present if the token can only send the inventories of this master's minions. */
  inventories_of: z.string().optional(),
  created_at: zTime,
  expires_at: zTime.nullable(),
  /** Accurate to a minute. Null if the token was never used. */
  last_used_at: zTime.nullable(),
  ...TOKEN_IDENTITY_FIELDS,
});

/** Includes the token itself, which is shown once. Only its hash is stored. */
export const zTokenCreated = zTokenView.extend({ token: secretField(z.string()) });
export const zTokenPage = pageSchema(
  zTokenView.extend({
    /** The open proposals that deleting the token would close. Omitted if there are none. */
    open_proposals: z.array(z.string()).optional(),
    /** The other open proposals that would lose its approval. Omitted if there are none. */
    approved_proposals: z.array(z.string()).optional(),
  }),
).extend({
  /** The teams in which a token can have a role. Omitted if there are none. */
  teams: z.array(z.string()).optional(),
});

const zJti = z.string().min(1, 'jti is empty').max(512, 'jti is too long');

/** `POST /revocations`. Revokes one token from the issuer, or all the tokens that a user has so far. */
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
  /** After this time, every token that the revocation covers is too old to be accepted anyway. */
  ends_at: zTime,
});
const zRevocationCreated = zRevocationView.extend({
  /** The user's own API tokens that were still valid. */
  api_tokens_deleted: z.array(zTokenView).optional(),
  /** The valid API tokens that the user created under other names, or that may be a namesake's. They keep working. */
  api_tokens: z.array(zTokenView).optional(),
  /** Sentences that name the service keys, webhooks, masters and repositories that the user set up. */
  left_behind: z.array(z.string()).optional(),
  /** The number of the user's sign-ins that were still valid. */
  sign_ins_ended: int().optional(),
  warnings: zWarnings,
});
export const zRevocationPage = pageSchema(zRevocationView);

export const TOKEN_OPERATIONS = [
  defineOperation('POST /tokens', {
    summary: 'Creates an API token, which is shown only once',
    permission: 'token:write',
    scope: 'estate',
    team: 'never',
    idempotency: 'refused',
    body: zTokenCreate,
    answer: zTokenCreated,
    status: 201,
    fields: {
      roles: 'Roles for the whole estate.',
      sub: "The token's user. If sign-in for people is configured, it must begin with `token/`.",
      expires_in_s:
        'Seconds until the token expires. Default and maximum: `max_token_days` if set. Otherwise it never expires by default.',
      scoped_roles: 'Roles for part of the estate.',
      team_roles: 'Roles for whatever a team in `sign_in.teams` owns.',
      inventories_of: "Instead of roles: the token can only send the inventories of this master's minions.",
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
  defineOperation('GET /tokens', {
    summary: 'Lists API tokens and sign-ins, without their secrets',
    permission: 'token:read',
    scope: 'estate',
    team: 'never',
    floor: true,
    query: zPageQuery,
    answer: zTokenPage,
  }),
  defineOperation('DELETE /tokens/:id', {
    summary:
      'Revokes an API token immediately. An admin token can be revoked only if another valid one exists',
    permission: 'token:write',
    scope: 'estate',
    team: 'never',
    example: { params: { id: '$token' } },
  }),
  defineOperation('POST /revocations', {
    summary: "Revokes one token from the OpenID Connect issuer, or all of a user's tokens so far",
    permission: 'token:write',
    scope: 'estate',
    team: 'never',
    body: zRevocationCreate,
    answer: zRevocationCreated,
    status: 201,
    fields: {
      jti: 'Revoke this one token.',
      sub: "Revoke this user's current bearer tokens, delete their API tokens, end their sign-ins, and void their proposals and approvals. Required unless `jti` is given.",
    },
    example: { body: { sub: 'eve' }, keep: { revocation_token: 'id' } },
  }),
  defineOperation('GET /revocations', {
    summary: 'Lists revocations',
    permission: 'token:read',
    scope: 'estate',
    team: 'never',
    floor: true,
    query: zPageQuery,
    answer: zRevocationPage,
  }),
  defineOperation('DELETE /revocations/:id', {
    summary: 'Deletes a revocation',
    permission: 'token:write',
    scope: 'estate',
    team: 'never',
    example: { params: { id: '$revocation_token' } },
  }),
] as const;
