// Asks before drafts are lost to a sign-out or to another user, and keeps one user's page from the next.
import { effect } from '@preact/signals';
import { useState } from 'preact/hooks';
import { user } from '../api/client.ts';
import { redirectToIssuer } from '../api/issuer.ts';
import { signOut } from '../api/session.ts';
import { ConfirmForm } from '../components/confirm.tsx';
import { Button } from '../components/controls.tsx';
import { Modal } from '../components/modal.tsx';
import { discardAllDrafts, setComingBack, summarizeDrafts } from '../editor/drafts.ts';
import { formatCount } from '../lib/format.ts';
import { linkTo } from '../lib/router.ts';

/** In sessionStorage during the redirect to the issuer. */
const LAST_VISIT_KEY = 'colonnade-last-visit';
/** The last user, and the page on which their sign-in ended. */
let lastVisit: { sub: string; hash: string } | undefined;

/** Opens the overview if a different user signs in on the page that the last one left. */
export function leavePreviousUsersPage(): void {
  try {
    lastVisit = JSON.parse(sessionStorage.getItem(LAST_VISIT_KEY) ?? 'null') ?? undefined;
    sessionStorage.removeItem(LAST_VISIT_KEY);
  } catch (error) {
    // The console must still load if the browser blocks storage.
    reportError(error);
  }
  effect(() => {
    const sub = user.value?.sub;
    if (sub === undefined) return;
    if (lastVisit?.hash === location.hash && lastVisit.sub !== sub) {
      history.replaceState(null, '', linkTo(['overview']));
      dispatchEvent(new HashChangeEvent('hashchange'));
    }
    return () => {
      lastVisit = { sub, hash: location.hash };
    };
  });
}

/** @throws ApiError */
export async function leaveForIssuer(): Promise<void> {
  if (lastVisit) sessionStorage.setItem(LAST_VISIT_KEY, JSON.stringify(lastVisit));
  setComingBack(true);
  await redirectToIssuer().catch((error) => {
    setComingBack(false);
    throw error;
  });
}

export function hasOtherUsersDrafts(): boolean {
  const drafts = summarizeDrafts();
  return drafts !== undefined && drafts.owner !== user.value?.sub;
}

/** Says only how many drafts there are, because anyone may be looking. */
export function WaitingDraftsNote() {
  const { owner, count = 0 } = summarizeDrafts() ?? {};
  if (count === 0) return null;
  return (
    <p role="status">
      {owner} has {formatCount(count, 'unsaved draft')} in this tab. Sign in as {owner} to continue.
    </p>
  );
}

export function OtherUsersDraftsQuestion() {
  const them = summarizeDrafts()?.count === 1 ? 'it' : 'them';
  return (
    <main class="door">
      <div class="signin">
        <h1>Unsaved work</h1>
        <WaitingDraftsNote />
        <Button class="main" onClick={signOut}>
          Keep {them}, and sign out
        </Button>
        <Button onClick={discardAllDrafts}>Discard {them}, and continue</Button>
      </div>
    </main>
  );
}

export function SignOutButton() {
  const [isAsking, setAsking] = useState(false);
  const count = summarizeDrafts()?.count ?? 0;
  const discard = () => {
    discardAllDrafts();
    return signOut();
  };
  const close = () => setAsking(false);
  return (
    <>
      <Button onClick={() => (count > 0 ? setAsking(true) : signOut())}>Sign out</Button>
      {isAsking && (
        <Modal label="Unsaved work" onClose={close}>
          <ConfirmForm
            title="Unsaved work"
            action="Discard and sign out"
            asksReason={false}
            onConfirm={discard}
            onCancel={close}
          >
            <p>Signing out discards your {formatCount(count, 'draft')}.</p>
          </ConfirmForm>
        </Modal>
      )}
    </>
  );
}
