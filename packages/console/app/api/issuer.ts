// Handles the redirect to the OpenID Connect issuer and back.
import { callApi } from './client.ts';

/** The state that the tab keeps in sessionStorage during the redirect. */
type PendingSignIn = { state: string; verifier: string; screen: string };
const PENDING_SIGN_IN_KEY = 'colonnade-sign-in';
/** In localStorage from a sign-out until the next sign-in at the issuer. */
const SIGNED_OUT_KEY = 'colonnade-signed-out';

/** The issuer's own session outlasts ours, so without this it would sign the same person in again without asking. */
export function askForAccountNextTime(): void {
  localStorage.setItem(SIGNED_OUT_KEY, 'true');
}

const toBase64Url = (bytes: Uint8Array) =>
  btoa(String.fromCharCode(...bytes))
    .replaceAll('+', '-')
    .replaceAll('/', '_')
    .replaceAll('=', '');
const generateRandomString = () => toBase64Url(crypto.getRandomValues(new Uint8Array(32)));

/**
 * Redirects to the issuer's sign-in page.
 * @throws ApiError
 */
export async function redirectToIssuer(): Promise<void> {
  if (!isSecureContext) throw new Error('open the console over https');
  const pending: PendingSignIn = {
    state: generateRandomString(),
    verifier: generateRandomString(),
    screen: location.hash,
  };
  const digest = await crypto.subtle.digest('SHA-256', new TextEncoder().encode(pending.verifier));
  const query = {
    redirect_uri: location.origin + location.pathname,
    state: pending.state,
    code_challenge: toBase64Url(new Uint8Array(digest)),
  };
  const { authorization_url } = await callApi('GET /sign-in', { query });
  sessionStorage.setItem(PENDING_SIGN_IN_KEY, JSON.stringify(pending));
  const address = new URL(String(authorization_url));
  if (localStorage.getItem(SIGNED_OUT_KEY) !== null) address.searchParams.set('prompt', 'login');
  location.assign(address);
}

/**
 * Removes the issuer's response from the URL and returns to the previous screen.
 * @returns the sign-in token, or undefined if the URL has no response
 * @throws Error
 */
export async function completeIssuerSignIn(): Promise<string | undefined> {
  const { href, pathname, searchParams } = new URL(location.href);
  if (!searchParams.has('state')) return undefined;
  const pending: PendingSignIn | null = JSON.parse(sessionStorage.getItem(PENDING_SIGN_IN_KEY) ?? 'null');
  sessionStorage.removeItem(PENDING_SIGN_IN_KEY);
  history.replaceState(null, '', pathname + (pending?.screen ?? ''));
  dispatchEvent(new HashChangeEvent('hashchange'));
  // Without this check, a crafted link could sign the user in to an attacker's account.
  if (pending?.state !== searchParams.get('state'))
    throw new Error('the sign-in was not started in this tab');
  const response = await callApi('POST /sign-in', {
    body: { callback_url: href, verifier: pending.verifier },
  });
  localStorage.removeItem(SIGNED_OUT_KEY);
  return 'token' in response ? response.token : undefined;
}
