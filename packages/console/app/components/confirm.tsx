import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { slowRequestCount } from '../api/connection.ts';
import { hasOfferedUpdates } from '../api/follow.ts';
import { isTransient, refreshScreen, useAction, useHeldUpdates } from '../api/load.ts';
import { usePillarMinionCounts } from '../api/pillars.ts';
import { catchProposed } from '../api/write.ts';
import { dropFormDraft, useFormField, useFormId } from '../editor/form-drafts.ts';
import { formatCount } from '../lib/format.ts';
import { onEscape } from '../lib/keyboard.ts';
import { Button } from './controls.tsx';
import { buildReasonField, type ReasonState, submitWithReason } from './reason.tsx';
import { ActionError } from './states.tsx';
import { showProposedToast } from './toast.tsx';

type ConfirmFormProps = {
  title: string;
  action: string;
  /** If this is undefined, the main button is disabled. The reason is empty if the user gives none. */
  onConfirm: ((reason: string) => Promise<unknown>) | undefined;
  /** False for a form that changes nothing or has its own reason field. */
  asksReason?: boolean;
  /** True if the change will become a proposal, whose next step requires the reason. */
  isHeld?: boolean;
  /** Also called to close the form after its write becomes a proposal. */
  onCancel: () => void;
  onProposed?: () => void;
  /** Whether the form's content is kept as a draft, so that closing the form cancels nothing. */
  hasDraft?: boolean;
  /** For a form that keeps the reason in a draft of its own. */
  reasonState?: ReasonState;
  otherButton?: ComponentChildren;
  children: ComponentChildren;
};

/** A confirmation form that previews a change and has a button to make it. Nothing updates unasked while it is open. */
export function ConfirmForm({
  title,
  action,
  onConfirm,
  asksReason = true,
  isHeld = false,
  onCancel,
  onProposed,
  hasDraft = false,
  reasonState: ownReasonState,
  otherButton,
  children,
}: ConfirmFormProps) {
  const form = useRef<HTMLFormElement>(null);
  const { run, error, isBusy } = useAction();
  useHeldUpdates();
  const formId = useFormId(title);
  const keptReasonState = useFormField(title, 'reason', '');
  const reasonState = ownReasonState ?? keptReasonState;
  const { reason, field } = buildReasonField(isHeld ? 'Reason' : 'Reason (optional)', reasonState);
  const isReady = onConfirm !== undefined && reason !== undefined;
  useLayoutEffect(() => {
    // A child may already have taken the focus.
    if (form.current?.contains(document.activeElement)) return;
    form.current?.querySelector<HTMLElement>('textarea, input, select, .main')?.focus();
  }, []);
  const closeProposed = catchProposed((id, saved) => {
    showProposedToast([id], saved);
    onProposed?.();
    onCancel();
  });
  const confirm = async (send: () => Promise<unknown>) => {
    await (asksReason ? submitWithReason(reasonState, send) : send()).catch(closeProposed);
    dropFormDraft(formId);
  };
  // Escape and leaving the screen keep what was typed, because they are easy to do by accident.
  const cancel = () => {
    dropFormDraft(formId);
    onCancel();
  };
  const onSubmit = (event: Event) => {
    event.preventDefault();
    if (isReady) run(() => confirm(() => onConfirm(reason)), title);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    // Holding down the Enter key that opened the form must not also confirm it.
    if (event.key === 'Enter' && event.repeat) event.preventDefault();
    else if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) onSubmit(event);
    onEscape(onCancel)(event);
  };
  return (
    <form
      ref={form}
      class="confirm"
      aria-label={title}
      aria-busy={isBusy}
      onSubmit={onSubmit}
      onKeyDown={onKeyDown}
    >
      <h3>{title}</h3>
      {children}
      {asksReason && field}
      <ActionError error={error} />
      {hasDraft && isTransient(error) && <p>Your text is kept. Save again when the server is back.</p>}
      <div class="row">
        <button type="submit" class="main" disabled={!isReady}>
          {isHeld ? `${/^Save/u.test(action) ? action.replace('Save', 'Propose') : 'Propose'}…` : action}
        </button>
        {otherButton}
        <Button onClick={cancel}>{hasDraft ? 'Close' : 'Cancel'}</Button>
        {hasOfferedUpdates.value && !isBusy && (
          <Button class="link" onClick={refreshScreen}>
            Something changed. Show it
          </Button>
        )}
      </div>
      {isBusy && slowRequestCount.value > 0 && <p role="status">Waiting for pillar-api to answer…</p>}
    </form>
  );
}

/** Returns a label such as `Save for 209 minions` once the count has loaded. */
export function useMinionCountSaveLabel(pid: string | undefined): string {
  const { data } = usePillarMinionCounts(pid);
  if (data === undefined) return 'Save';
  return `Save for ${data.withheld ? 'up to ' : ''}${formatCount(data.reached - data.overridden, 'minion')}`;
}
