import { VALUE_TYPES } from '@colonnade/value';
import { z } from 'zod';
import { int, zValue } from '../bus/codec.ts';
import { batchSchema, buildSubject, defineEndpoint, itemResultSchema } from '../bus/endpoints.ts';
import { zRoleScope, zTeamRole } from '../http/tokens.ts';
import { zReadingKey } from '../identity/reading-keys.ts';
import { zServiceName } from '../identity/service-name.ts';
import { LIMITS } from '../limits.ts';
import { zCollectionId, zMasterId, zMinionId, zPillarName, zTgtType } from '../names.ts';
import { zEnc } from '../pillars/enc.ts';
import { decryptForMergerCodec } from './decrypt-codec.ts';
import { defineGrantedEndpoint, zGrant } from './grant.ts';

const zPillarenv = z.string().min(1).max(1024);
/** Only the length of a stored name is checked, so that records that predate our naming rules stay readable. */
const zStoredName = z.string().min(1).max(1024);

/** The fields from which the KMS builds the AAD. It checks that they are consistent. */
export const zSealContext = z.strictObject({
  tgt_type: zTgtType,
  tgt_id: z.string().min(1).max(1024),
  pillarenv: zPillarenv,
  name: zPillarName,
});
export const zDecryptContext = zSealContext.extend({ tgt_id: z.string().max(1024), name: zStoredName });
export type DecryptContext = z.infer<typeof zDecryptContext>;
/** Deliberately lenient, so that one invalid item does not fail the whole batch. The KMS checks each item itself. */
const zItemContext = zDecryptContext;
/** A stored value with the `$enc` marker. The KMS checks its format and reports errors per item. */
const zStoredEnc = zValue;

export const kmsSeal = defineEndpoint({
  subject: buildSubject('kms', 'seal.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  request: z.strictObject({ items: batchSchema(z.strictObject({ context: zItemContext, value: zValue })) }),
  response: z.strictObject({ items: z.array(itemResultSchema(zEnc)) }),
});

/** Reveals one secret. Requires a grant from the requesting user. */
export const kmsRevealSecret = defineGrantedEndpoint({
  subject: buildSubject('kms', 'open.api'),
  sealedReply: true,
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'reveal',
  request: z.strictObject({
    grant: zGrant,
    context: zItemContext,
    enc: zStoredEnc,
    /** The IDs of the secret fields to return. The response then maps only these to their values. */
    fields: z.array(z.string().max(32)).min(1).optional(),
  }),
  response: z.strictObject({ value: zValue }),
});

/**
 * Checks that a user-supplied `$enc` value decrypts under its exact AAD, without returning the plaintext. It needs a
 * reveal grant, because only users who can read secrets may store encrypted values.
 *
 * With `service`, it checks that the user may reveal whole collections instead, and lets that service's keys decrypt them.
 */
export const kmsVerifySuppliedCiphertext = defineGrantedEndpoint({
  subject: buildSubject('kms', 'verify.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'reveal',
  request: z.union([
    z.strictObject({ grant: zGrant, context: zItemContext, enc: zStoredEnc }),
    z.strictObject({ grant: zGrant, service: zServiceName, collections: batchSchema(zCollectionId) }),
  ]),
  response: z.strictObject({}),
});

/**
 * Decrypts each value under one AAD and encrypts it under another, for a rename or a move. No plaintext leaves the KMS.
 * The grant covers exactly these locations, in this order. The user must be allowed to read secrets, because a secret's
 * location determines who can read it.
 */
export const kmsResealMovedSecrets = defineGrantedEndpoint({
  subject: buildSubject('kms', 'reseal.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'reseal',
  request: z.strictObject({
    grant: zGrant,
    items: batchSchema(z.strictObject({ from: zItemContext, to: zItemContext, enc: zStoredEnc })),
  }),
  response: z.strictObject({ items: z.array(itemResultSchema(zEnc)) }),
});

/**
 * Checks that stored `$enc` values still decrypt in their own location, meaning that the key is known and nothing was
 * altered. It needs no grant, since it moves nothing and shows nothing.
 */
export const kmsCheckDecryptable = defineEndpoint({
  subject: buildSubject('kms', 'check.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  request: z.strictObject({ items: batchSchema(z.strictObject({ context: zItemContext, enc: zStoredEnc })) }),
  response: z.strictObject({ items: z.array(itemResultSchema(z.strictObject({}))) }),
});

/**
 * Returns the type of each stored value, so that callers can detect a replacement that changes the type. It reveals no
 * content, so it needs no grant.
 */
export const kmsGetSecretValueTypes = defineEndpoint({
  subject: buildSubject('kms', 'types.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  /** `field` selects one secret field by its ID. */
  request: z.strictObject({
    items: batchSchema(
      z.strictObject({ context: zItemContext, enc: zStoredEnc, field: z.string().max(32).optional() }),
    ),
  }),
  response: z.strictObject({ items: z.array(itemResultSchema(z.enum(VALUE_TYPES))) }),
});

/** The wrapped DEK, which is the only part of `$enc` that changes when the KEK does. */
const zWrapping = z.strictObject({
  kid: z.string().min(1).max(128),
  dek_wrap_nonce_b64: z.string().max(32),
  dek_wrapped_b64: z.string().max(128),
});

/**
 * Rewraps the DEKs of stored values with the active key. Neither the values nor their locations change, so it needs no
 * grant.
 */
export const kmsRewrap = defineEndpoint({
  subject: buildSubject('kms', 'rewrap.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  request: z.strictObject({ items: batchSchema(zWrapping.extend({ context: zItemContext })) }),
  response: z.strictObject({ items: z.array(itemResultSchema(zWrapping)) }),
});

/** Decrypts the secrets for one minion's merge, authorized by its master's token. */
export const kmsDecryptForMerger = defineEndpoint({
  subject: buildSubject('kms', 'open.merger'),
  sealedReply: true,
  server: 'crypto-kms',
  callers: ['pillar-merger'],
  request: z.strictObject({
    token: z.string().min(1).max(8192),
    master: zMasterId,
    minion_id: zMinionId,
    items: batchSchema(z.strictObject({ context: zItemContext, enc: zStoredEnc })),
  }),
  response: z.strictObject({ items: z.array(itemResultSchema(zValue)) }),
  wire: decryptForMergerCodec,
});

/** Computes the HMAC of a SHA-256 hash with a key that only the KMS has, to fingerprint idempotent requests. */
export const kmsMac = defineEndpoint({
  subject: buildSubject('kms', 'mac.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  request: z.strictObject({ sha256_hex: z.string().regex(/^[0-9a-f]{64}$/u) }),
  response: z.strictObject({ mac_hex: z.string().regex(/^[0-9a-f]{64}$/u) }),
});

/** `task` allows issuing task identities. */
export const GRANT_KEY_RIGHTS = ['reveal', 'admin', 'task'] as const;
/** Registers the grant key of a new API token. Requires an admin's grant. */
export const kmsRegisterGrantKey = defineGrantedEndpoint({
  subject: buildSubject('kms', 'readers-put.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'reader.put',
  request: z
    .strictObject({
      grant: zGrant,
      token_id: z.string().regex(/^[A-Za-z0-9]{8,32}$/u),
      sub: z.string().min(1).max(128),
      /** The rights that the token has without its team roles. */
      rights: z.array(z.enum(GRANT_KEY_RIGHTS)),
      /** Limits `reveal` to these scopes. If omitted, it applies everywhere. */
      reveal_scopes: z.array(zRoleScope).min(1).max(LIMITS.scopedRoles).optional(),
      team_roles: z.array(zTeamRole).min(1).max(LIMITS.scopedRoles).optional(),
      grant_key_hex: z.string().regex(/^[0-9a-f]{64}$/u),
      /** Milliseconds since the epoch. */
      expires_at_ms: int({ min: 0 }).nullable(),
    })
    .refine(({ rights, team_roles }) => rights.length > 0 || team_roles !== undefined, {
      message: 'a token needs a right or a team role',
      path: ['rights'],
    }),
  response: z.strictObject({}),
});

export const kmsDeleteGrantKey = defineGrantedEndpoint({
  subject: buildSubject('kms', 'readers-delete.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'reader.delete',
  request: z.strictObject({ grant: zGrant, token_id: z.string().min(1).max(32) }),
  response: z.strictObject({ deleted: z.boolean() }),
});

/** Whether crypto-kms has read this token from its own BOOTSTRAP_TOKEN_FILE, and no admin has deleted it since. */
export const kmsHasBootstrapToken = defineEndpoint({
  subject: buildSubject('kms', 'readers-bootstrap.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  request: z.strictObject({ token_id: z.string().min(1).max(32) }),
  response: z.strictObject({ registered: z.boolean() }),
});

export const IDENTITY_ISSUER = 'colonnade';
export const BRIDGE_AUDIENCE = 'colonnade:bridge';
/**
 * The `typ` header of a master's token, so that no other token from the same issuer can pass for one (RFC 8725, 3.11).
 */
export const MASTER_TOKEN_TYP = 'colonnade-master+jwt';

/**
 * The rules for a master's token, as options of jose's `jwtVerify`. All verifiers share them, so that no token passes
 * in one place and fails in another. Each verifier checks the owner and the revocation itself.
 */
export const masterTokenVerifyOptions = {
  algorithms: ['EdDSA'],
  typ: MASTER_TOKEN_TYP,
  issuer: IDENTITY_ISSUER,
  audience: BRIDGE_AUDIENCE,
  requiredClaims: ['sub', 'iat', 'nbf', 'exp', 'jti'],
  /** The allowed clock skew between hosts, in seconds. */
  clockTolerance: 5,
};
/** Returns the `sub` claim of a master's token. */
export function masterTokenSubject(master: string): string {
  return `master:${master}`;
}

/** The default and maximum lifetime of a master's token: a little over ten years, so that it outlasts the CA. */
export const MASTER_TOKEN_LIFETIME_S = 3660 * 86_400;

/** Issues a token for a logical master. It is returned once and never stored. */
export const kmsIssueMasterToken = defineGrantedEndpoint({
  subject: buildSubject('kms', 'identity-issue.api'),
  sealedReply: true,
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'master.issue',
  request: z.strictObject({
    grant: zGrant,
    master: zMasterId,
    lifetime_s: int({ min: 60, max: MASTER_TOKEN_LIFETIME_S }),
  }),
  response: z.strictObject({ token: z.string(), jti: z.string(), expires_at_ms: int() }),
});

export const kmsRevokeIdentity = defineGrantedEndpoint({
  subject: buildSubject('kms', 'identity-revoke.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'master.revoke',
  request: z.strictObject({
    grant: zGrant,
    jti: z.string().min(16).max(64),
    /** Fail with `conflict` if a host has a key for this ID. */
    unless_enrolled: z.literal(true).optional(),
  }),
  response: z.strictObject({}),
});

export const zPublicJwk = z.union([
  z.strictObject({
    kty: z.literal('OKP'),
    crv: z.literal('Ed25519'),
    x: z.string(),
    kid: z.string(),
    use: z.literal('sig'),
    alg: z.literal('EdDSA'),
  }),
  z.strictObject({
    kty: z.literal('EC'),
    crv: z.literal('P-256'),
    x: z.string(),
    y: z.string(),
    kid: z.string(),
    use: z.literal('sig'),
    alg: z.literal('ES256'),
  }),
  z.strictObject({
    kty: z.literal('RSA'),
    n: z.string(),
    e: z.string(),
    kid: z.string(),
    use: z.literal('sig'),
    alg: z.literal('RS256'),
  }),
]);
export type PublicJwk = z.output<typeof zPublicJwk>;

/**
 * Returns the public keys for all identities as a JWKS (RFC 7517). They are also served at `GET
 * /.well-known/jwks.json`.
 */
export const kmsJwks = defineEndpoint({
  subject: buildSubject('kms', 'jwks'),
  server: 'crypto-kms',
  callers: ['pillar-api', 'pillar-merger', 'operator'],
  request: z.strictObject({
    jti: z.string().min(1).max(64).optional(),
    sids: batchSchema(z.string().min(1).max(64)).optional(),
  }),
  response: z.strictObject({
    /** Whether the token with the request's `jti` was revoked. Absent if the request has none. */
    revoked: z.boolean().optional(),
    /** The enrollments among the request's `sids` that may read pillars. Absent if the request has none. */
    reading_keys: z.array(zReadingKey).optional(),
    /** The `iss` claim of workload tokens. */
    issuer: z.string(),
    keys: z.array(zPublicJwk),
    /** The keys that are used only for master tokens. All other keys are used only for identities. */
    master_kids: z.array(z.string()),
  }),
});
export type Jwks = z.output<typeof kmsJwks.response>;
