// The OpenID Connect flows. The client keeps the PKCE verifier, so any process can finish a flow that another one
// started.
import { ColonnadeError, type PeopleSettings, type SignInPending } from '@colonnade/contracts';
import { notSetUp } from '@colonnade/identity';
import * as client from 'openid-client';

const TIMEOUT_S = 3;
const DISCOVERY_KEPT_MS = 10 * 60_000;
const DEVICE_GRANT = 'urn:ietf:params:oauth:grant-type:device_code';
/** The callback URL that `colonnade login` listens on. */
const COMMAND_REDIRECT = /^http:\/\/127\.0\.0\.1:\d{1,5}\/callback$/u;

export type RelyingParty = ReturnType<typeof createRelyingParty>;

/**
 * Every method can throw a ColonnadeError: `unauthorized` if the issuer refuses the sign-in or its response belongs to
 * another one, `misconfigured` if it refuses the client, or `unavailable`.
 * @param url the API's public URL
 * @param secret undefined for a public client
 */
export function createRelyingParty(people: PeopleSettings, url: string, secret: string | undefined) {
  const scope = people.scopes.join(' ');
  let known: { issuer: client.Configuration; untilMs: number } | undefined;
  const ask = async <T>(request: (issuer: client.Configuration) => Promise<T> | T): Promise<T> => {
    if (known === undefined || known.untilMs < performance.now())
      known = { issuer: await discover(people, secret), untilMs: performance.now() + DISCOVERY_KEPT_MS };
    try {
      return await request(known.issuer);
    } catch (thrown) {
      throw explain(thrown);
    }
  };
  const checkRedirect = (uri: string, field: string) => {
    if (uri === `${url}/console/` || COMMAND_REDIRECT.test(uri)) return;
    const why = `a sign-in can redirect only to ${url}/console/ or http://127.0.0.1:PORT/callback`;
    throw new ColonnadeError('unprocessable', `${field}: ${why}`, { field });
  };
  const requireDevice = () => {
    if (!people.device) throw notSetUp('the device flow');
  };
  return {
    /** The challenge doubles as the nonce, which binds the ID token to the client that holds the verifier. */
    async authorizationUrl(redirect_uri: string, state: string, challenge: string): Promise<string> {
      checkRedirect(redirect_uri, 'redirect_uri');
      const parameters = { redirect_uri, state, scope, nonce: challenge, ...pkceOf(challenge) };
      return await ask((issuer) => client.buildAuthorizationUrl(issuer, parameters).href);
    },
    /** @returns the ID token, whose signature has not been verified yet */
    async finishBrowser(callbackUrl: string, verifier: string): Promise<string> {
      checkRedirect(callbackUrl.split('?')[0] ?? '', 'callback_url');
      const checks: client.AuthorizationCodeGrantChecks = {
        pkceCodeVerifier: verifier,
        expectedNonce: await client.calculatePKCECodeChallenge(verifier),
        // Only the client knows the state, and it has already checked it.
        expectedState: client.skipStateCheck,
      };
      return idTokenOf(
        await ask((issuer) => client.authorizationCodeGrant(issuer, new URL(callbackUrl), checks)),
      );
    },
    /** RFC 8628 does not use PKCE, but Keycloak can require it and other issuers ignore it. */
    async startDevice(challenge: string): Promise<client.DeviceAuthorizationResponse> {
      requireDevice();
      return await ask((issuer) =>
        client.initiateDeviceAuthorization(issuer, { scope, ...pkceOf(challenge) }),
      );
    },
    /**
     * Polls the issuer once.
     * @returns the unverified ID token, or a pending status if the user has not confirmed yet
     */
    async finishDevice(device_code: string, code_verifier: string): Promise<string | SignInPending> {
      requireDevice();
      return await ask((issuer) =>
        client
          .genericGrantRequest(issuer, DEVICE_GRANT, { device_code, code_verifier })
          .then(idTokenOf, asPending),
      );
    },
  };
}

function pkceOf(code_challenge: string) {
  return { code_challenge, code_challenge_method: 'S256' };
}

async function discover({ issuer, client_id }: PeopleSettings, secret: string | undefined) {
  // The settings allow http only for localhost.
  const execute = issuer.startsWith('http:') ? [client.allowInsecureRequests] : [];
  const options = { execute, timeout: TIMEOUT_S };
  try {
    return await client.discovery(new URL(issuer), client_id, undefined, authenticationOf(secret), options);
  } catch (cause) {
    const why = `pillar-api cannot read the OpenID configuration of ${issuer}`;
    throw new ColonnadeError('unavailable', `${why}: check the address and that the issuer is running`, {
      cause,
    });
  }
}

/**
 * Sends the client secret in the body if the issuer supports that, because issuers disagree on how to escape it in a
 * header.
 */
function authenticationOf(secret: string | undefined): client.ClientAuth {
  if (secret === undefined) return client.None();
  return (server, ...request) => {
    const takesPost = server.token_endpoint_auth_methods_supported?.includes('client_secret_post');
    return (takesPost ? client.ClientSecretPost : client.ClientSecretBasic)(secret)(server, ...request);
  };
}

function idTokenOf({ id_token }: client.TokenEndpointResponse): string {
  if (id_token !== undefined) return id_token;
  throw new ColonnadeError(
    'misconfigured',
    'the issuer sent no ID token: allow the openid scope for the client',
  );
}

function asPending(thrown: unknown): SignInPending {
  const code = errorCodeOf(thrown);
  if (code === 'authorization_pending' || code === 'slow_down') return { pending: code };
  throw thrown;
}

/** Returns the code of an OAuth error. The description is dropped, because anyone can forge one in a callback URL. */
function errorCodeOf(thrown: unknown): string | undefined {
  if (thrown instanceof client.WWWAuthenticateChallengeError) return 'invalid_client';
  const isRefusal =
    thrown instanceof client.ResponseBodyError || thrown instanceof client.AuthorizationResponseError;
  if (!isRefusal) return undefined;
  return /^[a-z_]{1,64}$/u.test(thrown.error) ? thrown.error : 'invalid_request';
}

/** The library's error codes for a response that does not belong to this sign-in. */
const MISMATCH_CODES = [
  'OAUTH_INVALID_RESPONSE',
  'OAUTH_JWT_CLAIM_COMPARISON_FAILED',
  'OAUTH_JWT_TIMESTAMP_CHECK_FAILED',
];

function explain(cause: unknown): ColonnadeError {
  if (cause instanceof ColonnadeError) return cause;
  const code = errorCodeOf(cause);
  if (cause instanceof client.AuthorizationResponseError || !(code === undefined || code.endsWith('_client')))
    return new ColonnadeError('unauthorized', `the issuer refused the sign-in (${code}): sign in again`);
  if (code !== undefined) {
    const how = 'check client_id, OIDC_CLIENT_SECRET_FILE, and that the client may use this flow';
    return new ColonnadeError('misconfigured', `the issuer refused pillar-api (${code}): ${how}`);
  }
  if (cause instanceof client.ClientError && MISMATCH_CODES.includes(cause.code ?? '')) {
    const why = cause.cause instanceof Error ? cause.cause.message : cause.message;
    return new ColonnadeError('unauthorized', `the issuer's response is invalid: ${why}`);
  }
  return new ColonnadeError('unavailable', 'the issuer is not responding or does not support this flow', {
    cause,
  });
}
