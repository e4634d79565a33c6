import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import { errors, type JWTPayload, type JWTVerifyOptions, jwtVerify } from 'jose';
import { type IssuerKeyProvider, issuerUnavailableError } from './oidc-discovery.ts';
import { isCompactToken } from './signed-token.ts';

/** Only asymmetric algorithms: an unsigned token, or one signed with a shared secret, doesn't prove who issued it. */
export const OIDC_ALGORITHMS = [
  'RS256',
  'RS384',
  'RS512',
  'PS256',
  'PS384',
  'PS512',
  'ES256',
  'ES384',
  'ES512',
  'EdDSA',
  'Ed25519',
] as const;

/** The allowed clock skew between two hosts. */
const CLOCK_TOLERANCE_S = 30;

/** The wording that error messages use for one kind of token and its settings. */
export type TokenErrorWording = {
  /** Such as `the bearer token`. */
  subject: string;
  /** Describes the maximum token age, for example by naming its setting. */
  maxAge: string;
  /** Advice for a user whose token has too many groups. */
  fewerGroups: string;
};

/**
 * Verifies the signature, expiry and given claims of a third-party token.
 * @throws ColonnadeError `unauthorized`, or `unavailable` if the issuer's keys cannot be fetched
 */
export async function verifyIssuerToken(
  token: string,
  keys: IssuerKeyProvider,
  options: JWTVerifyOptions & { issuer: string; audience: string; requiredClaims: string[] },
  wording: TokenErrorWording,
): Promise<JWTPayload> {
  if (token.length > LIMITS.oidcTokenChars)
    throw tokenRejectedError(
      wording,
      `it has more than ${LIMITS.oidcTokenChars} characters. ${wording.fewerGroups}`,
    );
  if (!isCompactToken(token)) throw tokenRejectedError(wording, 'not well formed');
  const getKey = await keys.get();
  try {
    const { payload } = await jwtVerify(token, getKey, {
      algorithms: [...OIDC_ALGORITHMS],
      clockTolerance: CLOCK_TOLERANCE_S,
      ...options,
      requiredClaims: ['exp', ...options.requiredClaims],
    });
    return payload;
  } catch (error) {
    const reason = describeTokenProblem(error, wording);
    throw reason === undefined ? issuerUnavailableError(error) : tokenRejectedError(wording, reason);
  }
}

export function tokenRejectedError({ subject }: TokenErrorWording, reason: string): ColonnadeError {
  return new ColonnadeError('unauthorized', `${subject} was rejected: ${reason}`);
}

/** Describes what is wrong with the token, or returns undefined if the problem lies with the issuer. */
function describeTokenProblem(error: unknown, { maxAge }: TokenErrorWording): string | undefined {
  if (error instanceof errors.JWTExpired)
    return error.claim === 'iat' ? `it is older than ${maxAge}` : 'it has expired';
  if (error instanceof errors.JWTClaimValidationFailed) return `wrong or missing "${error.claim}"`;
  if (error instanceof errors.JOSEAlgNotAllowed) return 'signed with an algorithm that is not allowed';
  if (error instanceof errors.JWKSNoMatchingKey) return 'signed with a key the issuer does not have';
  if (error instanceof errors.JWKSMultipleMatchingKeys) return 'its header does not identify a key';
  if (error instanceof errors.JWSSignatureVerificationFailed) return 'its signature is invalid';
  if (error instanceof errors.JWTInvalid || error instanceof errors.JWSInvalid) return 'not well formed';
  if (error instanceof errors.JOSENotSupported) return 'it uses a JWT feature that is not supported';
  return undefined;
}
