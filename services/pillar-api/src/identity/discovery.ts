import { JWKS_CLIENT_CACHE_S, toColonnadeError } from '@colonnade/contracts';
import type { KmsPublicKeyCache } from '@colonnade/identity';
import type { OpsResponse, OpsRoute } from '@colonnade/service-kit';
import { TOKEN_PATH } from '../http/oauth.ts';

/**
 * OpenID Connect Discovery 1.0 and RFC 7517. These routes need no token, because they serve verifiers that know only
 * the issuer's URL.
 */
export function discoveryRoutes(keys: KmsPublicKeyCache): readonly OpsRoute[] {
  return [
    {
      path: '/.well-known/openid-configuration',
      respond: () =>
        buildPublicResponse(async () => {
          const { issuer, keys: published } = await keys.getPublishedKeys();
          const algorithms = new Set(['EdDSA', 'ES256', ...published.map(({ alg }) => alg)]);
          return {
            issuer,
            jwks_uri: `${issuer}/.well-known/jwks.json`,
            token_endpoint: `${issuer}${TOKEN_PATH}`,
            token_endpoint_auth_methods_supported: ['client_secret_basic', 'client_secret_post'],
            grant_types_supported: ['client_credentials'],
            response_types_supported: ['id_token'],
            subject_types_supported: ['public'],
            id_token_signing_alg_values_supported: [...algorithms],
            claims_supported: ['iss', 'sub', 'aud', 'exp', 'nbf', 'iat', 'jti', 'sid', 'gen', 'colonnade'],
          };
        }, 'application/json'),
    },
    {
      path: '/.well-known/jwks.json',
      respond: () =>
        buildPublicResponse(
          async () => ({ keys: (await keys.getPublishedKeys()).keys }),
          'application/jwk-set+json',
        ),
    },
  ];
}

async function buildPublicResponse(read: () => Promise<object>, contentType: string): Promise<OpsResponse> {
  try {
    const headers = { 'cache-control': `public, max-age=${JWKS_CLIENT_CACHE_S}` };
    return { status: 200, contentType, body: JSON.stringify(await read()), headers };
  } catch (error) {
    const { code } = toColonnadeError(error);
    return { status: 503, contentType: 'application/json', body: JSON.stringify({ code }) };
  }
}
