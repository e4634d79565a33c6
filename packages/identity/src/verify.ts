import {
  ColonnadeError,
  LIMITS,
  masterTokenSubject,
  masterTokenVerifyOptions,
  WORKLOAD_LIFETIME_S,
  WORKLOAD_SKEW_S,
  WORKLOAD_TOKEN_TYP,
  type Workload,
  workloadTokenSubject,
  zWorkloadClaims,
} from '@colonnade/contracts';
import type { JWTPayload } from 'jose';
import type { VerifyKey } from './kms-public-key-cache.ts';
import { readPossibleExtensionMs } from './migrations.ts';
import { createCachingTokenVerifier, type VerifiedToken } from './signed-token.ts';

/** The workload that a verified token belongs to. Whether that workload is still alive must be checked separately. */
export type WorkloadIdentity = {
  workload: Workload;
  sub: string;
  jti: string;
  /** The enrollment that the token came from. Undefined for a task. */
  sid: string | undefined;
  kid: string;
  /** The key version that signed the first token in this chain of renewals, according to the token. */
  gen: number | undefined;
  issuedAtMs: number;
  expiresAtMs: number;
};

/** A source of public keys: either a `KmsPublicKeyCache` or the KMS's own keys. */
export type VerifyKeyProvider<K extends VerifyKey = VerifyKey> = {
  getIssuer(): Promise<string>;
  find(kid: string | undefined): Promise<K | undefined>;
};

type VerifyOptions<K extends VerifyKey = VerifyKey> = {
  keys: VerifyKeyProvider<K>;
  audience: string;
  nowMs?: () => number;
};

/**
 * Creates a verifier for workload tokens (see docs/automation/identities.md).
 * @returns a function that throws ColonnadeError `unauthorized`, or `kms_unavailable` if there are no keys
 */
export function createWorkloadVerifier(options: VerifyOptions): (token: string) => Promise<WorkloadIdentity> {
  const check = createWorkloadVerifierReturningKey(options);
  return async (token) => (await check(token)).content;
}

/** Like createWorkloadVerifier, but also returns the key that verified the token. */
export function createWorkloadVerifierReturningKey<K extends VerifyKey>({
  keys,
  audience,
  nowMs = Date.now,
}: VerifyOptions<K>): (token: string) => Promise<VerifiedToken<K, WorkloadIdentity>> {
  const check = createCachingTokenVerifier<K, WorkloadIdentity>({
    subject: 'the identity',
    invalidReason: 'is not a token of a workload',
    nowMs,
    read: parseIdentity,
    findKey: (kid) => keys.find(kid),
    options: async () => ({
      algorithms: ['EdDSA', 'ES256'],
      typ: WORKLOAD_TOKEN_TYP,
      clockTolerance: WORKLOAD_SKEW_S,
      issuer: await keys.getIssuer(),
      audience,
      requiredClaims: ['sub', 'iat', 'nbf', 'exp', 'jti'],
    }),
  });
  return async (token) => {
    if (token.length > LIMITS.workloadTokenChars) throw createIdentityError('is too long');
    return check(token);
  };
}

/**
 * A master's credential: its subject (`master:NAME`) and the ID that distinguishes it from the master's other tokens.
 */
export type VerifiedMasterCredential = {
  sub: string;
  tokenId: string;
  /** Set only for a token that an admin created, because a host's identity is renewed automatically. */
  expiresAtMs?: number;
  issuedAtMs?: number;
};

/**
 * Creates a verifier for a master's credential: either a token that an admin created, or the identity of an enrolled
 * host, whose `sid` takes the place of `jti`. The caller must check that the master is allowed and that the credential
 * hasn't been revoked.
 * @param deps.findKey looks up the public keys for admin-created tokens
 * @param deps.isExtended whether the upgrade extended a token that it could have. See migrations.ts
 * @returns a function that throws ColonnadeError `unauthorized`, or whatever its dependencies throw
 */
export function createMasterVerifier(deps: {
  findKey: (kid: string | undefined) => Promise<VerifyKey | undefined>;
  verifyWorkload: (token: string) => Promise<Pick<WorkloadIdentity, 'workload' | 'sid'>>;
  isExtended?: ((tokenId: string, statedExpiryMs: number) => Promise<boolean>) | undefined;
  nowMs?: () => number;
}): (token: string) => Promise<VerifiedMasterCredential> {
  const { findKey, verifyWorkload, isExtended, nowMs = Date.now } = deps;
  const checkAdminCreatedToken = createCachingTokenVerifier({
    subject: "the master's token",
    invalidReason: 'is not a token of the KMS',
    nowMs,
    findKey,
    options: () => masterTokenVerifyOptions,
    readGraceMs: readPossibleExtensionMs,
    read: ({ sub, jti, iat = 0, exp }, kid, graceMs) => {
      // Claims can hold any value, whatever the library's types say.
      if (typeof sub !== 'string' || typeof jti !== 'string' || exp === undefined)
        throw new ColonnadeError('unauthorized', "the master's token is missing a claim");
      return {
        sub,
        tokenId: jti,
        kid,
        issuedAtMs: iat * 1000,
        statedExpiryMs: exp * 1000,
        expiresAtMs: exp * 1000 + graceMs,
      };
    },
  });
  const verifyAdminCreatedToken = async (token: string): Promise<VerifiedMasterCredential> => {
    const { content } = await checkAdminCreatedToken(token);
    const { tokenId, statedExpiryMs, expiresAtMs } = content;
    if (expiresAtMs === statedExpiryMs) return content;
    const needsExtension = nowMs() >= statedExpiryMs;
    const hasExtension = await isExtended?.(tokenId, statedExpiryMs).catch((error: unknown) => {
      if (needsExtension) throw error;
    });
    if (hasExtension) return content;
    if (needsExtension) throw new ColonnadeError('unauthorized', "the master's token has expired");
    return { ...content, expiresAtMs: statedExpiryMs };
  };
  return async (token) => {
    if (!looksLikeWorkloadToken(token)) return await verifyAdminCreatedToken(token);
    const { workload, sid } = await verifyWorkload(token);
    if (workload.kind === 'master' && sid !== undefined)
      return { sub: masterTokenSubject(workload.master), tokenId: sid };
    throw new ColonnadeError('unauthorized', "the master's token belongs to another workload");
  };
}

/** Caches the last header, because every merge request carries a token and all tokens from one key share a header. */
let lastHeader: { header: string; typ: unknown } | undefined;

/** Checks only the token's shape, and doesn't verify it. An API token has no dots. */
export function looksLikeWorkloadToken(token: string): boolean {
  const header = token.slice(0, Math.max(0, token.indexOf('.')));
  // Copy the header, because a slice would keep the whole token in memory.
  if (lastHeader?.header !== header)
    lastHeader = { header: structuredClone(header), typ: parseHeaderTyp(header) };
  return lastHeader.typ === WORKLOAD_TOKEN_TYP && /^[\w-]+\.[\w-]+\.[\w-]*$/u.test(token);
}

function parseHeaderTyp(header: string): unknown {
  try {
    return (JSON.parse(Buffer.from(header, 'base64url').toString('utf8')) as { typ?: unknown } | null)?.typ;
  } catch {
    return undefined;
  }
}

function parseIdentity(payload: JWTPayload, kid: string): WorkloadIdentity {
  const claims = zWorkloadClaims.safeParse(payload);
  if (!claims.success) throw createIdentityError('has a wrong or missing claim');
  const { sub, jti, sid, gen, iat, exp, colonnade: workload } = claims.data;
  if (sub !== workloadTokenSubject(workload))
    throw createIdentityError('has a subject that does not match its workload');
  if (exp - iat > WORKLOAD_LIFETIME_S) throw createIdentityError('has a longer lifetime than is allowed');
  return { workload, sub, jti, sid, kid, gen, issuedAtMs: iat * 1000, expiresAtMs: exp * 1000 };
}

function createIdentityError(reason: string): ColonnadeError {
  return new ColonnadeError('unauthorized', `the identity ${reason}`);
}
