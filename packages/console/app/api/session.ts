// Signing in and out. All tabs share one cookie, which holds a short-lived sign-in.
import {
  callApi,
  clearToken,
  clearUser,
  isApiErrorWithStatus,
  sendRequest,
  setUser,
  signInNote,
  user,
} from './client.ts';
import { askForAccountNextTime } from './issuer.ts';

const COOKIE_PATH = '/console/cookie';

/** Tells other tabs that the cookie has changed, so that no tab shows one user while acting as another. */
const tabChannel = new BroadcastChannel('colonnade-sign-in');
tabChannel.onmessage = () => {
  clearUser();
  void resumeSession();
};

/** Resumes the sign-in stored in the cookie, if there is one. */
export async function resumeSession(): Promise<void> {
  try {
    const { present } = await (await sendRequest(COOKIE_PATH, {})).json();
    if (present) setUser(await callApi('GET /whoami'));
  } catch (error) {
    // A rejected origin is reported later, when the user signs in.
    if (isApiErrorWithStatus(error, 401)) return;
    signInNote.value = `Could not check your sign-in: ${(error as Error).message}.`;
  }
}

/**
 * Signs in with a token. This tab keeps using the token rather than the cookie, which may not have been set.
 * @returns a warning if the sign-in will not survive a reload
 * @throws ApiError
 */
export async function signIn(token: string): Promise<string | undefined> {
  const headers = { authorization: `Bearer ${token}` };
  const identity = await callApi('GET /whoami', { headers });
  const failure = await sendRequest(COOKIE_PATH, { method: 'POST', headers }).then(
    () => tabChannel.postMessage('changed'),
    (error: Error) => error,
  );
  setUser(identity, token);
  return failure ? `You will have to sign in again after a reload: ${failure.message}.` : undefined;
}

/** Ends the cookie's sign-in in all tabs. A pasted API token stays valid. */
export async function signOut(): Promise<void> {
  // Do this first, because any request that meets the ended sign-in brings up the sign-in page.
  if (user.value?.identity !== undefined) askForAccountNextTime();
  clearToken();
  const signOutFailure = await captureFailure(callApi('DELETE /sign-in'));
  const cookieFailure = await captureFailure(sendRequest(COOKIE_PATH, { method: 'DELETE' }));
  tabChannel.postMessage('changed');
  const failure = signOutFailure ?? cookieFailure;
  clearUser(failure && `Your sign-in may still be valid: ${failure.message}. Reload, and sign out again.`);
}

/** Ignores a sign-in that has already ended (401). */
function captureFailure(request: Promise<unknown>): Promise<Error | undefined> {
  return request.then(
    () => undefined,
    (error: Error) => (isApiErrorWithStatus(error, 401) ? undefined : error),
  );
}
