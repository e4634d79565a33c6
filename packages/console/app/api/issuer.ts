// The way to the OpenID Connect issuer and back.
import { call } from './client.ts';

/** What the tab remembers while it is at the issuer. */
type Begun = { state: string; verifier: string; screen: string };
const BEGUN = 'colonnade-sign-in';

const base64url = (bytes: Uint8Array) =>
  btoa(String.fromCharCode(...bytes))
    .replaceAll('+', '-')
    .replaceAll('/', '_')
    .replaceAll('=', '');
const randomText = () => base64url(crypto.getRandomValues(new Uint8Array(32)));

/** Leaves the console for the issuer's page. @throws ApiError */
export async function goToIssuer(): Promise<void> {
  if (!isSecureContext) throw new Error('open the console over https');
  const begun: Begun = { state: randomText(), verifier: randomText(), screen: location.hash };
  const digest = await crypto.subtle.digest('SHA-256', new TextEncoder().encode(begun.verifier));
  const query = {
    redirect_uri: location.origin + location.pathname,
    state: begun.state,
    code_challenge: base64url(new Uint8Array(digest)),
  };
  const { authorization_url } = await call('GET /sign-in', { query });
  sessionStorage.setItem(BEGUN, JSON.stringify(begun));
  location.assign(String(authorization_url));
}

/**
 * Takes the issuer's answer out of the address, and goes back to the screen of before.
 * @returns the token of the sign-in; undefined if the address has no answer
 * @throws Error
 */
export async function returnFromIssuer(): Promise<string | undefined> {
  const { href, pathname, searchParams } = new URL(location.href);
  if (!searchParams.has('state')) return undefined;
  const begun: Begun | null = JSON.parse(sessionStorage.getItem(BEGUN) ?? 'null');
  sessionStorage.removeItem(BEGUN);
  history.replaceState(null, '', pathname + (begun?.screen ?? ''));
  dispatchEvent(new HashChangeEvent('hashchange'));
  // Else a link could sign its reader in as its author.
  if (begun?.state !== searchParams.get('state')) throw new Error('this tab did not begin that sign-in');
  const answer = await call('POST /sign-in', { body: { callback_url: href, verifier: begun.verifier } });
  return 'token' in answer ? answer.token : undefined;
}
