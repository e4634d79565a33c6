import { ColonnadeError, type PlatformTrust, WORKLOAD_SKEW_S } from '@colonnade/contracts';
import {
  createLocalJWKSet,
  createRemoteJWKSet,
  customFetch,
  errors,
  type JWTVerifyGetKey,
  jwtVerify,
} from 'jose';
import { fetchBounded } from './issuer-fetch.ts';

const ALGORITHMS = ['RS256', 'PS256', 'ES256', 'ES384', 'EdDSA'];
const ISSUER_TIMEOUT_MS = 1500;
const RETRY_MS = 5000;
const DISCOVERY_TTL_MS = 3_600_000;

/**
 * Checks, without any network request, that these settings can be used to verify tokens.
 * @throws ColonnadeError `unprocessable`
 */
export function checkPlatformTrustSettings({ issuer, jwks }: PlatformTrust): void {
  const invalidFieldError = (field: string, reason: string) =>
    new ColonnadeError('unprocessable', `${field}: ${reason}`, { field });
  if (jwks === undefined) {
    if (!isSecureUrl(issuer))
      throw invalidFieldError('issuer', 'must be an https URL, unless you provide its keys in jwks');
    return;
  }
  try {
    createLocalJWKSet(JSON.parse(jwks));
  } catch {
    throw invalidFieldError(
      'jwks',
      'must be a JSON Web Key Set, such as the output of "kubectl get --raw /openid/v1/jwks"',
    );
  }
}

/**
 * Verifies tokens of trusted platforms: signature, issuer, subject, audience and expiry.
 * The returned function throws ColonnadeError `unauthorized`, or `unavailable` while the issuer's keys cannot be read.
 */
export function createPlatformTokenVerifier(): (trust: PlatformTrust, token: string) => Promise<void> {
  const discovered = new Map<string, Promise<JWTVerifyGetKey>>();
  const getKeys = (issuer: string) => {
    const cached = discovered.get(issuer);
    if (cached !== undefined) return cached;
    const keys = discover(issuer);
    const forgetAfter = (ms: number) => () => setTimeout(() => discovered.delete(issuer), ms).unref();
    keys.then(forgetAfter(DISCOVERY_TTL_MS), forgetAfter(RETRY_MS));
    discovered.set(issuer, keys);
    return keys;
  };
  return async ({ jwks, ...claims }, token) => {
    try {
      const keys = jwks === undefined ? await getKeys(claims.issuer) : createLocalJWKSet(JSON.parse(jwks));
      await jwtVerify(token, keys, {
        ...claims,
        algorithms: ALGORITHMS,
        requiredClaims: ['exp'],
        clockTolerance: WORKLOAD_SKEW_S,
      });
    } catch (cause) {
      if (
        cause instanceof errors.JOSEError &&
        !['ERR_JOSE_GENERIC', 'ERR_JWKS_TIMEOUT'].includes(cause.code)
      ) {
        const part = 'claim' in cause ? `claim "${cause.claim}"` : 'signature';
        throw new ColonnadeError('unauthorized', `the platform's token was rejected because of its ${part}`);
      }
      throw new ColonnadeError('unavailable', "cannot read the signing keys of the platform's issuer", {
        cause,
      });
    }
  };
}

async function discover(issuer: string): Promise<JWTVerifyGetKey> {
  if (!isSecureUrl(issuer)) throw new Error('the issuer is not an https URL');
  const url = `${issuer.replace(/\/$/u, '')}/.well-known/openid-configuration`;
  const response = await fetchFromIssuer(url);
  if (!response.ok) throw new Error(`${url} returned status ${response.status}`);
  const document = (await response.json()) as { issuer: string; jwks_uri: string };
  if (document.issuer !== issuer || !isSecureUrl(document.jwks_uri))
    throw new Error(`${url} names a different issuer, or a jwks_uri that is not https`);
  return createRemoteJWKSet(new URL(document.jwks_uri), { [customFetch]: fetchFromIssuer });
}

function fetchFromIssuer(url: string, init?: RequestInit): Promise<Response> {
  return fetchBounded(url, init, ISSUER_TIMEOUT_MS);
}

function isSecureUrl(text: string): boolean {
  const url = URL.parse(text);
  return url?.protocol === 'https:' || (url?.protocol === 'http:' && url.hostname === '127.0.0.1');
}
