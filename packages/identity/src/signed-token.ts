import { hash } from 'node:crypto';
import { ColonnadeError } from '@colonnade/contracts';
import { errors, type JWTPayload, type JWTVerifyOptions, jwtVerify } from 'jose';
import type { VerifyKey } from './key-set.ts';

/** Base64url of at least one byte, written the one way there is: no padding, no blanks, no stray bits behind the last byte. */
const PART = '(?=[\\w-])(?:[\\w-]{4})*(?:[\\w-][AQgw]|[\\w-]{2}[AEIMQUYcgkosw048])?';
const COMPACT = new RegExp(`^${PART}\\.${PART}\\.${PART}$`, 'u');

/**
 * Whether a text is a signed token in its canonical spelling (RFC 7515, 7.1). The library also decodes signatures with
 * padding, blanks or stray bits. One token would then have many texts, and a cache or revocation by text would miss
 * some.
 */
export function isCompactToken(text: string): boolean {
  return COMPACT.test(text);
}

/**
 * Says which rule a JWT broke, without repeating any of the token.
 * @param subject what it is called, such as `the grant`
 * @param not the words for a text that is no JWT or is wrongly signed: `is not a grant`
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

/** What one kind of token is checked by. */
type TokenRules<K extends VerifyKey, T> = {
  /** As for explainRefusal. */
  subject: string;
  not: string;
  find(kid: string | undefined): Promise<K | undefined>;
  options(): Promise<JWTVerifyOptions> | JWTVerifyOptions;
  /** What the claims say. @throws ColonnadeError `unauthorized` */
  read(payload: JWTPayload, kid: string): T;
  nowMs: () => number;
};

/** What a token says, and the key as it was found for this check. */
export type Checked<K extends VerifyKey, T> = { content: T; key: K };

/** Tokens whose signature is not checked again, at most. */
const REMEMBERED = 1000;

/**
 * A check for signed tokens of one kind. Algorithm and key belong together: a key is good only for its own algorithm, so neither
 * `none` nor a public key taken for a shared secret gets anywhere. A signature is checked once; that its key is there and its time
 * not over, every time.
 * @returns a function that throws ColonnadeError `unauthorized`, or what `find` and `options` throw
 */
export function createTokenCheck<K extends VerifyKey, T extends { kid: string; expiresAtMs: number }>(
  rules: TokenRules<K, T>,
): (token: string) => Promise<Checked<K, T>> {
  // By digest: the memory of this process should not be a list of tokens.
  const checked = new Map<string, Checked<K, T>>();
  return async (token) => {
    const digest = hash('sha256', token, 'base64');
    const known = checked.get(digest);
    if (known !== undefined && rules.nowMs() < known.content.expiresAtMs) {
      const key = await rules.find(known.content.kid);
      // Its `nbf` was checked when it was accepted, and clocks go forward.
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
    if (key.alg !== alg) throw refuse('is signed with another algorithm than its key is for');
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
