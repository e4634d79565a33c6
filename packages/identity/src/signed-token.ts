import { hash } from 'node:crypto';
import { ColonnadeError } from '@colonnade/contracts';
import { decodeJwt, errors, type JWTPayload, type JWTVerifyOptions, jwtVerify } from 'jose';
import type { VerifyKey } from './kms-public-key-cache.ts';

/** Canonical base64url for at least one byte: no padding, no whitespace and no stray bits after the last byte. */
const SEGMENT_PATTERN = '(?=[\\w-])(?:[\\w-]{4})*(?:[\\w-][AQgw]|[\\w-]{2}[AEIMQUYcgkosw048])?';
const COMPACT_TOKEN = new RegExp(`^${SEGMENT_PATTERN}\\.${SEGMENT_PATTERN}\\.${SEGMENT_PATTERN}$`, 'u');

/**
 * Whether a string is a signed token in canonical form (RFC 7515, 7.1). The JWT library also accepts signatures with
 * padding, whitespace or stray bits. That would give one token many spellings, and a cache or revocation list keyed on
 * the string would miss some.
 */
export function isCompactToken(text: string): boolean {
  return COMPACT_TOKEN.test(text);
}

/**
 * Explains why a JWT was rejected, without quoting any of it.
 * @param subject what to call the token, such as `the grant`
 * @param invalidReason the wording for a malformed or badly signed token, such as `is not a grant`
 */
export function toTokenError(error: unknown, subject: string, invalidReason: string): ColonnadeError {
  const unauthorizedError = (reason: string) => new ColonnadeError('unauthorized', `${subject} ${reason}`);
  if (error instanceof ColonnadeError) return error;
  if (error instanceof errors.JWTExpired) return unauthorizedError('has expired');
  if (error instanceof errors.JWTClaimValidationFailed)
    return unauthorizedError(`has a wrong or missing "${error.claim}"`);
  if (error instanceof errors.JOSEError) return unauthorizedError(invalidReason);
  return new ColonnadeError('internal', `${subject} could not be checked`, { cause: error });
}

type TokenRules<K extends VerifyKey, T> = {
  /** See `toTokenError` for `subject` and `invalidReason`. */
  subject: string;
  invalidReason: string;
  findKey(kid: string | undefined): Promise<K | undefined>;
  options(): Promise<JWTVerifyOptions> | JWTVerifyOptions;
  /**
   * Extracts the token's content from its claims.
   * @throws ColonnadeError `unauthorized`
   */
  read(payload: JWTPayload, kid: string, graceMs: number): T;
  /** How long after its `exp` this token is still accepted. */
  readGraceMs?(token: string): number;
  nowMs: () => number;
};

/** A token's content, and the key that was looked up for this check. */
export type VerifiedToken<K extends VerifyKey, T> = { content: T; key: K };

/** The maximum number of tokens whose signature check is cached. */
const MAX_CACHED_TOKENS = 1000;

/**
 * Creates a verifier for one kind of signed token. Each key works only with its own algorithm, which defeats both
 * `none` and the use of a public key as a shared secret. The signature is verified once, but the expiry and the key's
 * presence are checked on every call.
 * @returns a function that throws ColonnadeError `unauthorized`, or whatever `findKey` and `options` throw
 */
export function createCachingTokenVerifier<
  K extends VerifyKey,
  T extends { kid: string; expiresAtMs: number },
>(rules: TokenRules<K, T>): (token: string) => Promise<VerifiedToken<K, T>> {
  // Keyed by digest, so that a memory dump doesn't yield a list of tokens.
  const cache = new Map<string, VerifiedToken<K, T>>();
  return async (token) => {
    const digest = hash('sha256', token, 'base64');
    const cached = cache.get(digest);
    if (cached !== undefined && rules.nowMs() < cached.content.expiresAtMs) {
      const key = await rules.findKey(cached.content.kid);
      // There is no need to check `nbf` again, because time only moves forward.
      if (key?.publicKey === cached.key.publicKey) return { content: cached.content, key };
    }
    cache.delete(digest);
    const verified = await checkSignature(rules, token);
    if (cache.size >= MAX_CACHED_TOKENS) cache.delete(cache.keys().next().value as string);
    cache.set(digest, verified);
    return verified;
  };
}

async function checkSignature<K extends VerifyKey, T>(
  { subject, invalidReason, findKey, options, read, readGraceMs, nowMs }: TokenRules<K, T>,
  token: string,
): Promise<VerifiedToken<K, T>> {
  const unauthorizedError = (reason: string) => new ColonnadeError('unauthorized', `${subject} ${reason}`);
  if (!isCompactToken(token)) throw unauthorizedError(invalidReason);
  let usedKey: { kid: string; key: K } | undefined;
  const resolveKey = async ({ kid, alg }: { kid?: unknown; alg?: string }) => {
    const key = typeof kid === 'string' ? await findKey(kid) : undefined;
    if (key === undefined) throw unauthorizedError('is signed with an unknown key');
    if (key.alg !== alg) throw unauthorizedError('is signed with an algorithm that does not match its key');
    usedKey = { kid: kid as string, key };
    return key.publicKey;
  };
  try {
    const graceMs = readGraceMs?.(token) ?? 0;
    const expiresAtMs = graceMs > 0 ? Number(decodeJwt(token).exp) * 1000 : 0;
    const isInGrace = nowMs() >= expiresAtMs && nowMs() < expiresAtMs + graceMs;
    const { payload } = await jwtVerify(token, resolveKey, {
      ...(await options()),
      currentDate: new Date(isInGrace ? expiresAtMs - 1 : nowMs()),
    });
    if (usedKey === undefined) throw new ColonnadeError('internal', 'a token was verified without a key');
    const { kid, key }: { kid: string; key: K } = usedKey;
    return { content: read(payload, kid, graceMs), key };
  } catch (error) {
    throw toTokenError(error, subject, invalidReason);
  }
}
