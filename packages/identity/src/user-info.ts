// Some issuers keep groups and names out of the ID token, and return them only from their UserInfo endpoint.
import { ColonnadeError } from '@colonnade/contracts';
import type { JWTPayload } from 'jose';
import { z } from 'zod';
import { fetchJson, sanitizeIssuerText } from './issuer-fetch.ts';
import { getErrorMessage } from './oidc-discovery.ts';

const zUserInfo = z.looseObject({ sub: z.string() });
/** The statuses with which an endpoint refuses an access token (RFC 6750). */
const REFUSAL_STATUSES = [400, 401, 403];

/**
 * Fetches the claims that an issuer holds about a person.
 * @param subject the `sub` of the verified ID token. Only this ties the access token to the same person
 * @param missingClaim the claim that the ID token lacks
 * @throws ColonnadeError `unavailable`, or `unauthorized` if the issuer refuses or the response is about someone else
 */
export async function fetchUserInfo(
  url: string,
  accessToken: string,
  subject: string,
  missingClaim: string,
): Promise<JWTPayload> {
  // fetch would quote an invalid header in its error, which reaches the caller and the log.
  if (!/^[ -~]+$/u.test(accessToken))
    throw new ColonnadeError('unauthorized', "the issuer's access token is not printable ASCII");
  const headers = { authorization: `Bearer ${accessToken}` };
  const claims = await fetchJson(url, zUserInfo, 'plain JSON with a "sub"', headers).catch((cause: Error) => {
    const prefix = `the ID token lacks the claim "${missingClaim}", and the issuer's UserInfo endpoint`;
    const response = cause.cause;
    if (!(response instanceof Response && REFUSAL_STATUSES.includes(response.status)))
      throw new ColonnadeError('unavailable', `${prefix} failed: ${getErrorMessage(cause)}`);
    const reason = `${prefix} refused the request (status ${response.status}): check "scopes" in sign_in`;
    throw new ColonnadeError('unauthorized', reason + describeChallenge(response, accessToken));
  });
  if (claims.sub === subject) return claims;
  throw new ColonnadeError(
    'unauthorized',
    'the "sub" from the UserInfo endpoint differs from the ID token\'s',
  );
}

/** Quotes the explanation in `WWW-Authenticate`, without the access token, which some issuers repeat there. */
function describeChallenge({ headers }: Response, accessToken: string): string {
  const challenge = (headers.get('www-authenticate') ?? '').replaceAll(accessToken, '[token]');
  const text = (/\berror_description="([^"]+)"/u.exec(challenge) ??
    /\berror="([^"]+)"/u.exec(challenge))?.[1];
  return text === undefined ? '' : `. The issuer says: ${sanitizeIssuerText(text)}`;
}
