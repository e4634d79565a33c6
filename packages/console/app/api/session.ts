// How the console signs in and out. All tabs share one cookie, which holds a short sign-in.
import { call, forgetToken, forgetUser, hasStatus, send, setUser, signInNote } from './client.ts';

const COOKIE = '/console/cookie';

/** Tells the other tabs that the cookie has changed, so that none shows one user and acts as another. */
const tabs = new BroadcastChannel('colonnade-sign-in');
tabs.onmessage = () => {
  forgetUser();
  void resume();
};

/** Goes on with the sign-in of the cookie, if there is one. */
export async function resume(): Promise<void> {
  try {
    const { present } = await (await send(COOKIE, {})).json();
    if (present) setUser(await call('GET /whoami'));
  } catch (error) {
    // An older pillar-api has no cookie, and a refused origin shows when the user signs in.
    if (hasStatus(error, 404) || hasStatus(error, 401)) return;
    signInNote.value = `Could not check your sign-in: ${(error as Error).message}.`;
  }
}

/**
 * Signs in with a token. This tab goes on using the token itself, which every process of an upgrade understands.
 * @returns why the sign-in will not outlive this tab, if so
 * @throws ApiError
 */
export async function signIn(token: string): Promise<string | undefined> {
  const headers = { authorization: `Bearer ${token}` };
  const who = await call('GET /whoami', { headers });
  const fault = await send(COOKIE, { method: 'POST', headers }).then(
    () => tabs.postMessage('changed'),
    (error: Error) => error,
  );
  setUser(who, token);
  return fault ? `A reload will ask you to sign in again: ${fault.message}.` : undefined;
}

/** Ends the sign-in of the cookie, in all tabs. An API token that was pasted stays valid. */
export async function signOut(): Promise<void> {
  forgetToken();
  const ending = await failureOf(call('DELETE /sign-in'));
  const removing = await failureOf(send(COOKIE, { method: 'DELETE' }));
  tabs.postMessage('changed');
  const fault = ending ?? removing;
  forgetUser(fault && `Your sign-in may still be valid: ${fault.message}. Reload, and sign out again.`);
}

/** A sign-in that has ended already, or that an older pillar-api never began, is no failure. */
function failureOf(request: Promise<unknown>): Promise<Error | undefined> {
  return request.then(
    () => undefined,
    (error: Error) => (hasStatus(error, 401) || hasStatus(error, 404) ? undefined : error),
  );
}
