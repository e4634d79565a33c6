import { hash } from 'node:crypto';
import { ColonnadeError } from '@colonnade/contracts';
import { errors, type JWTPayload, type JWTVerifyOptions, jwtVerify } from 'jose';
import type { VerifyKey } from './key-set.ts';

/** Canonical base64url for at least one byte: no padding, no whitespace and no stray bits after the last byte. */
const PART = '(?=[\\w-])(?:[\\w-]{4})*(?:[\\w-][AQgw]|[\\w-]{2}[AEIMQUYcgkosw048])?';
const COMPACT = new RegExp(`^${PART}\\.${PART}\\.${PART}$`, 'u');

/**
 * Whether a string is a signed token in canonical form (RFC 7515, 7.1). The JWT library also accepts signatures with
 * padding, whitespace or stray bits. That would give one token many spellings, and a cache or revocation list keyed on
 * the string would miss some.
 */
export function isCompactToken(text: string): boolean {
  return COMPACT.test(text);
}

/**
 * Explains why a JWT was rejected, without quoting any of it.
 * @param subject what to call the token, such as `the grant`
 * @param not the wording for a malformed or badly signed token, such as `is not a grant`
 */
export function explainRefusal(thrown: unknown, subject: string, not: string): ColonnadeError {
  const refuse = (why: string) => new ColonnadeError('unauthorized', `${subject} ${why}`);
  if (thrown instanceof ColonnadeError) return thrown;
  if (thrown instanceof errors.JWTExpired) return refuse('has expired');
  if (thrown instanceof errors.JWTClaimValidationFailed)
    return refuse(`has a wrong or missing "${thrown.claim}"`);
  if (thrown instanceof errors.JOSEError) return refuse(not);
  return new ColonnadeError('internal', `${subject} could not be checked`, { cause: thrown });
}

type TokenRules<K extends VerifyKey, T> = {
  /** See `explainRefusal` for `subject` and `not`. */
  subject: string;
  not: string;
  find(kid: string | undefined): Promise<K | undefined>;
  options(): Promise<JWTVerifyOptions> | JWTVerifyOptions;
  /**
   * Extracts the token's content from its claims.
   * @throws ColonnadeError `unauthorized`
   */
  read(payload: JWTPayload, kid: string): T;
  nowMs: () => number;
};

/** A token's content, and the key that was looked up for this check. */
export type Checked<K extends VerifyKey, T> = { content: T; key: K };

/** The maximum number of tokens whose signature check is cached. */
const REMEMBERED = 1000;

/**
 * Creates a verifier for one kind of signed token. Each key works only with its own algorithm, which defeats both
 * `none` and the use of a public key as a shared secret. The signature is verified once, but the expiry and the key's
 * presence are checked on every call.
 * @returns a function that throws ColonnadeError `unauthorized`, or whatever `find` and `options` throw
 */
export function createTokenCheck<K extends VerifyKey, T extends { kid: string; expiresAtMs: number }>(
  rules: TokenRules<K, T>,
): (token: string) => Promise<Checked<K, T>> {
  // Keyed by digest, so that a memory dump doesn't yield a list of tokens.
  const checked = new Map<string, Checked<K, T>>();
  return async (token) => {
    const digest = hash('sha256', token, 'base64');
    const known = checked.get(digest);
    if (known !== undefined && rules.nowMs() < known.content.expiresAtMs) {
      const key = await rules.find(known.content.kid);
      // There is no need to check `nbf` again, because time only moves forward.
      if (key?.publicKey === known.key.publicKey) return { content: known.content, key };
    }
    checked.delete(digest);
    const fresh = await checkSignature(rules, token);
    if (checked.size >= REMEMBERED) checked.delete(checked.keys().next().value as string);
    checked.set(digest, fresh);
    return fresh;
  };
}

async function checkSignature<K extends VerifyKey, T>(
  { subject, not, find, options, read, nowMs }: TokenRules<K, T>,
  token: string,
): Promise<Checked<K, T>> {
  const refuse = (why: string) => new ColonnadeError('unauthorized', `${subject} ${why}`);
  if (!isCompactToken(token)) throw refuse(not);
  let used: { kid: string; key: K } | undefined;
  const keyFor = async ({ kid, alg }: { kid?: string; alg?: string }) => {
    const key = kid === undefined ? undefined : await find(kid);
    if (key === undefined) throw refuse('is signed with an unknown key');
    if (key.alg !== alg) throw refuse('is signed with an algorithm that does not match its key');
    used = { kid: kid as string, key };
    return key.publicKey;
  };
  try {
    const { payload } = await jwtVerify(token, keyFor, {
      ...(await options()),
      currentDate: new Date(nowMs()),
    });
    if (used === undefined) throw new ColonnadeError('internal', 'a token was verified without a key');
    const { kid, key }: { kid: string; key: K } = used;
    return { content: read(payload, kid), key };
  } catch (thrown) {
    throw explainRefusal(thrown, subject, not);
  }
}
