// The OpenID Connect flows. The client keeps the PKCE verifier, so any process can finish a flow that another one
// started.
import { ColonnadeError, type PeopleSignInSettings, type SignInPending } from '@colonnade/contracts';
import {
  fetchOidcDiscovery,
  ISSUER_TIMEOUT_MS,
  type SignInTokens,
  sanitizeIssuerText,
  signInNotConfiguredError,
} from '@colonnade/identity';
import * as client from 'openid-client';

const DISCOVERY_TTL_MS = 10 * 60_000;
const DEVICE_GRANT = 'urn:ietf:params:oauth:grant-type:device_code';
/** The callback URL that `colonnade login` listens on. */
const CLI_REDIRECT = /^http:\/\/127\.0\.0\.1:\d{1,5}\/callback$/u;

export type RelyingParty = ReturnType<typeof createRelyingParty>;

/**
 * Every method can throw a ColonnadeError: `unauthorized` if the issuer refuses the sign-in or its response belongs to
 * another one, `misconfigured` if it refuses the client, or `unavailable`.
 * @param urls the public URLs that serve the console
 * @param secret undefined for a public client
 * @param isFailing whether the issuer failed its last health check
 */
export function createRelyingParty(
  people: PeopleSignInSettings,
  urls: readonly string[],
  secret: string | undefined,
  logFailure: (reason: string) => void,
  isFailing: () => boolean,
) {
  const scope = people.scopes.join(' ');
  let cached: { issuer: client.Configuration; untilMs: number } | undefined;
  let discovery: Promise<client.Configuration> | undefined;
  /** Concurrent callers share one request, so that they don't add to the load of a struggling issuer. */
  const discoverOnce = () => {
    discovery ??= discover(people, secret).finally(() => {
      discovery = undefined;
    });
    return discovery;
  };
  const callIssuer = async <T>(
    request: (issuer: client.Configuration) => Promise<T> | T,
    recheck = false,
  ): Promise<T> => {
    try {
      if (recheck || cached === undefined || cached.untilMs < performance.now())
        cached = { issuer: await discoverOnce(), untilMs: performance.now() + DISCOVERY_TTL_MS };
      return await request(cached.issuer);
    } catch (cause) {
      const error = toSignInError(cause, chooseAuthMethod(cached?.issuer.serverMetadata(), secret));
      logFailure(error.message);
      throw error;
    }
  };
  const checkRedirect = (uri: string, field: string) => {
    const consoleUrls = urls.map((url) => `${url}/console/`);
    if (consoleUrls.includes(uri) || CLI_REDIRECT.test(uri)) return;
    const reason = `a sign-in can redirect only to ${consoleUrls.join(', ')} or http://127.0.0.1:PORT/callback`;
    throw new ColonnadeError('unprocessable', `${field}: ${reason}`, { field });
  };
  const requireDevice = () => {
    if (!people.device) throw signInNotConfiguredError('the device flow');
  };
  return {
    /** The challenge doubles as the nonce, which binds the ID token to the client that holds the verifier. */
    async buildAuthorizationUrl(redirect_uri: string, state: string, challenge: string): Promise<string> {
      checkRedirect(redirect_uri, 'redirect_uri');
      const parameters = { redirect_uri, state, scope, nonce: challenge, ...buildPkceParams(challenge) };
      // Building the URL needs no request, so without the recheck the browser would be sent to an issuer that is down.
      return await callIssuer((issuer) => client.buildAuthorizationUrl(issuer, parameters).href, isFailing());
    },
    /** @returns the issuer's tokens. The ID token's signature has not been verified yet */
    async finishBrowser(callbackUrl: string, verifier: string): Promise<SignInTokens> {
      checkRedirect(callbackUrl.split('?')[0] ?? '', 'callback_url');
      const checks: client.AuthorizationCodeGrantChecks = {
        pkceCodeVerifier: verifier,
        expectedNonce: await client.calculatePKCECodeChallenge(verifier),
        // Only the client knows the state, and it has already checked it.
        expectedState: client.skipStateCheck,
      };
      return toSignInProof(
        await callIssuer((issuer) => client.authorizationCodeGrant(issuer, new URL(callbackUrl), checks)),
      );
    },
    /** RFC 8628 does not use PKCE, but Keycloak can require it and other issuers ignore it. */
    async startDevice(challenge: string): Promise<client.DeviceAuthorizationResponse> {
      requireDevice();
      return await callIssuer((issuer) =>
        client.initiateDeviceAuthorization(issuer, { scope, ...buildPkceParams(challenge) }),
      );
    },
    /**
     * Polls the issuer once.
     * @returns the unverified tokens, or a pending status if the user has not confirmed yet
     */
    async finishDevice(device_code: string, code_verifier: string): Promise<SignInTokens | SignInPending> {
      requireDevice();
      return await callIssuer((issuer) =>
        client
          .genericGrantRequest(issuer, DEVICE_GRANT, { device_code, code_verifier })
          .then(toSignInProof, toPendingStatus),
      );
    },
  };
}

function buildPkceParams(code_challenge: string) {
  return { code_challenge, code_challenge_method: 'S256' };
}

async function discover({ issuer, client_id }: PeopleSignInSettings, secret: string | undefined) {
  const metadata = await fetchOidcDiscovery(issuer).catch((cause: Error) => {
    const reason = `pillar-api cannot read the OpenID configuration of ${issuer}`;
    throw new ColonnadeError('unavailable', `${reason}: ${cause.message}`, { cause });
  });
  const configuration = new client.Configuration(
    metadata as client.ServerMetadata,
    client_id,
    undefined,
    createClientAuth(secret),
  );
  configuration.timeout = ISSUER_TIMEOUT_MS / 1000;
  // The settings allow http only for localhost.
  if (issuer.startsWith('http:')) client.allowInsecureRequests(configuration);
  return configuration;
}

/** Prefers to send the client secret in the body, because issuers disagree on how to escape it in a header. */
function chooseAuthMethod(
  server: Pick<client.ServerMetadata, 'token_endpoint_auth_methods_supported'> | undefined,
  secret: string | undefined,
): string {
  if (secret === undefined) return 'no secret';
  const takesPost = server?.token_endpoint_auth_methods_supported?.includes('client_secret_post');
  return takesPost ? 'client_secret_post' : 'client_secret_basic';
}

function createClientAuth(secret: string | undefined): client.ClientAuth {
  if (secret === undefined) return client.None();
  return (server, ...request) => {
    const takesPost = chooseAuthMethod(server, secret) === 'client_secret_post';
    return (takesPost ? client.ClientSecretPost : client.ClientSecretBasic)(secret)(server, ...request);
  };
}

function toSignInProof({ id_token, access_token }: client.TokenEndpointResponse): SignInTokens {
  if (id_token !== undefined) return { token: id_token, accessToken: access_token };
  throw new ColonnadeError(
    'misconfigured',
    'the issuer sent no ID token: allow the openid scope for the client',
  );
}

function toPendingStatus(error: unknown): SignInPending {
  const code = getErrorCode(error);
  if (code === 'authorization_pending' || code === 'slow_down') return { pending: code };
  throw error;
}

function getErrorCode(error: unknown): string | undefined {
  if (error instanceof client.WWWAuthenticateChallengeError) return 'invalid_client';
  const isRefusal =
    error instanceof client.ResponseBodyError || error instanceof client.AuthorizationResponseError;
  if (!isRefusal) return undefined;
  return /^[a-z_]{1,64}$/u.test(error.error) ? error.error : 'invalid_request';
}

/**
 * Quotes the issuer's own explanation of a refusal. Anyone can forge one in a callback URL, but a client that checks
 * the state never forwards someone else's URL, so only the forger and the log see it.
 */
function quoteErrorDescription(error: unknown): string {
  const { error_description: text } =
    error instanceof client.WWWAuthenticateChallengeError
      ? (error.cause[0]?.parameters ?? {})
      : (error as { error_description?: unknown });
  return typeof text === 'string' && text !== '' ? `. The issuer says: ${sanitizeIssuerText(text)}` : '';
}

function explainRefusal(error: unknown, code: string, method: string): ColonnadeError {
  const explanation = quoteErrorDescription(error);
  const blamesClient = code.endsWith('_client');
  if (blamesClient && !(error instanceof client.AuthorizationResponseError)) {
    const hint = `check client_id, OIDC_CLIENT_SECRET_FILE, and that the client may use this flow and authenticate with ${method}`;
    return new ColonnadeError(
      'misconfigured',
      `the issuer refused pillar-api (${code}): ${hint}${explanation}`,
    );
  }
  // Entra ID reports an unknown scope as invalid_client.
  const isSetup = blamesClient || code === 'invalid_scope';
  const retry = explanation === '' ? ': sign in again' : '';
  const hint = isSetup ? ': check "scopes" in sign_in, and what the client may request' : retry;
  return new ColonnadeError('unauthorized', `the issuer refused the sign-in (${code})${hint}${explanation}`);
}

/** The library's error codes for a response that does not belong to this sign-in. */
const MISMATCH_CODES = [
  'OAUTH_INVALID_RESPONSE',
  'OAUTH_JWT_CLAIM_COMPARISON_FAILED',
  'OAUTH_JWT_TIMESTAMP_CHECK_FAILED',
];

function toSignInError(cause: unknown, method: string): ColonnadeError {
  if (cause instanceof ColonnadeError) return cause;
  const code = getErrorCode(cause);
  if (code !== undefined) return explainRefusal(cause, code, method);
  if (cause instanceof client.ClientError && MISMATCH_CODES.includes(cause.code ?? '')) {
    const reason = cause.cause instanceof Error ? cause.cause.message : cause.message;
    return new ColonnadeError('unauthorized', `the issuer's response is invalid: ${reason}`);
  }
  return new ColonnadeError('unavailable', 'the issuer is not responding or does not support this flow', {
    cause,
  });
}
