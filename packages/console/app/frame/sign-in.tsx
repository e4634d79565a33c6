import { hasStatus, send, signIn, signInNote, user } from '../api/client.ts';
import { address, setQuery } from '../lib/address.ts';
import { useFocus } from '../lib/keyboard.ts';

/** Takes the single-use code of `npm start` out of the address, and trades it for a token. */
export async function signInByLink(): Promise<void> {
  const { code } = address.value.query;
  if (code === undefined) return;
  setQuery({ code: undefined });
  if (user.value !== undefined) return;
  try {
    const answer = await send('/console/sign-in', {
      method: 'POST',
      headers: { authorization: `Bearer ${code}` },
    });
    await signIn((await answer.json()).token);
  } catch {
    signInNote.value =
      'This link works once, for an hour, on the host of npm start. Use the admin token that it printed.';
  }
}

export function SignIn() {
  const field = useFocus<HTMLInputElement>();
  const onSubmit = (event: Event) => {
    event.preventDefault();
    const token = field.current?.value.trim().replace(/^Bearer\s+/iu, '') ?? '';
    signIn(encodeURI(token.toWellFormed())).catch((error: Error) => {
      signInNote.value = hasStatus(error, 401)
        ? 'This token is not valid, or has ended.'
        : `Could not sign in: ${error.message}.`;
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
        <p class="faint">See why a minion has a value, who changed it, and put it back.</p>
        <label>
          API token
          <input ref={field} type="password" autocomplete="current-password" required />
        </label>
        {signInNote.value && (
          <p class="alarm" role="alert">
            {signInNote.value}
          </p>
        )}
        <button type="submit" class="main">
          Sign in
        </button>
        <small class="faint">
          The token stays in the memory of this tab. After a reload, the console asks again.
        </small>
      </form>
    </main>
  );
}
