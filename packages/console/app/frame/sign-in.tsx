import { useEffect, useState } from 'preact/hooks';
import { callApi, isApiErrorWithStatus, sendRequest, signInNote, user } from '../api/client.ts';
import { completeIssuerSignIn } from '../api/issuer.ts';
import { resumeSession, signIn } from '../api/session.ts';
import { showToast } from '../components/toast.tsx';
import { useFocusOnMount } from '../lib/keyboard.ts';
import { route, setQuery } from '../lib/router.ts';
import { leaveForIssuer, leavePreviousUsersPage, WaitingDraftsNote } from './leaving.tsx';

/** Signs in with the issuer's response, the cookie, or the link that `npm start` prints. */
export async function signInAtStart(): Promise<void> {
  leavePreviousUsersPage();
  try {
    const token = await completeIssuerSignIn();
    await (token === undefined ? resumeSession() : signInWith(token));
  } catch (error) {
    showFailure(error as Error);
  }
  await signInByOneTimeLink();
}

async function signInWith(token: string): Promise<void> {
  const warning = await signIn(token);
  if (warning !== undefined) showToast(warning);
}

function showFailure({ message }: Error): void {
  signInNote.value = `Could not sign in: ${message}.`;
}

/** Whether sign-in through an issuer is available. */
function useHasIssuer(): boolean {
  const [hasIssuer, setHasIssuer] = useState(false);
  useEffect(() => {
    callApi('GET /sign-in').then(({ methods }) => setHasIssuer(methods.includes('browser')), showFailure);
  }, []);
  return hasIssuer;
}

/** Removes the single-use code of the `npm start` link from the URL, and exchanges it for a token. */
export async function signInByOneTimeLink(): Promise<void> {
  const { code } = route.value.query;
  if (code === undefined) return;
  setQuery({ code: undefined });
  if (user.value !== undefined) return;
  try {
    const response = await sendRequest('/console/sign-in', {
      method: 'POST',
      headers: { authorization: `Bearer ${code}` },
    });
    await signInWith((await response.json()).token);
  } catch {
    signInNote.value =
      'This link works once, within an hour, and only on the host running npm start. Use the admin token that it printed.';
  }
}

export function SignIn() {
  const field = useFocusOnMount<HTMLInputElement>();
  const hasIssuer = useHasIssuer();
  const onSubmit = (event: Event) => {
    event.preventDefault();
    const token = field.current?.value.trim().replace(/^Bearer\s+/iu, '') ?? '';
    signInWith(encodeURI(token.toWellFormed())).catch((error: Error) => {
      if (isApiErrorWithStatus(error, 401)) signInNote.value = 'This token is invalid or has expired.';
      else showFailure(error);
    });
  };
  return (
    <main class="door">
      <form class="signin" onSubmit={onSubmit}>
        <div class="portico">
          <i />
          <i />
          <i />
          <i />
          <i />
        </div>
        <h1>Colonnade</h1>
        <p class="faint">See why a minion has a value, find out who changed it, and put it back.</p>
        <WaitingDraftsNote />
        {hasIssuer && (
          <button type="button" class="main" onClick={() => leaveForIssuer().catch(showFailure)}>
            Sign in
          </button>
        )}
        <label>
          API token
          <input ref={field} type="password" autocomplete="current-password" required />
        </label>
        {signInNote.value && (
          <p class="alarm" role="alert">
            {signInNote.value}
          </p>
        )}
        <button type="submit" class={hasIssuer ? undefined : 'main'}>
          {hasIssuer ? 'Use the token' : 'Sign in'}
        </button>
        <small class="faint">
          An admin creates a token with <code>colonnade token create</code>. You stay signed in for several
          hours, or until you sign out.
        </small>
      </form>
    </main>
  );
}
