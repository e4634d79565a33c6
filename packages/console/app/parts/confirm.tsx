import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { useAction } from '../api/load.ts';
import { useImpact } from '../api/pillars.ts';
import { ifProposed } from '../api/write.ts';
import { formatCount } from '../lib/format.ts';
import { onEscape } from '../lib/keyboard.ts';
import { Button } from './controls.tsx';
import { ActionError } from './states.tsx';
import { announceProposed } from './toast.tsx';

type ConfirmProps = {
  title: string;
  /** The text of the main button. */
  action: string;
  /** Undefined: the main button is disabled. */
  onConfirm: (() => Promise<unknown>) | undefined;
  /** Also closes the box after its write has become a proposal. */
  onCancel: () => void;
  onProposed?: () => void;
  otherButton?: ComponentChildren;
  children: ComponentChildren;
};

/** A dashed box: what would be, and the button that makes it so. */
export function Confirm({
  title,
  action,
  onConfirm,
  onCancel,
  onProposed,
  otherButton,
  children,
}: ConfirmProps) {
  const form = useRef<HTMLFormElement>(null);
  const { run, error, isBusy } = useAction();
  useLayoutEffect(() => form.current?.querySelector<HTMLElement>('textarea, input, .main')?.focus(), []);
  const closeProposed = ifProposed((id) => {
    announceProposed([id]);
    onProposed?.();
    onCancel();
  });
  const onSubmit = (event: Event) => {
    event.preventDefault();
    if (onConfirm !== undefined) run(() => onConfirm().catch(closeProposed));
  };
  const onKeyDown = (event: KeyboardEvent) => {
    // The Enter that opened the box must not confirm it by being held down.
    if (event.key === 'Enter' && event.repeat) event.preventDefault();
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
      <ActionError error={error} />
      <div class="row">
        <button type="submit" class="main" disabled={onConfirm === undefined}>
          {action}
        </button>
        {otherButton}
        <Button onClick={onCancel}>Cancel</Button>
      </div>
    </form>
  );
}

/** `Save for 209 minions`, as soon as the number is known. */
export function useSaveLabel(pid: string | undefined): string {
  const { data } = useImpact(pid);
  return data === undefined ? 'Save' : `Save for ${formatCount(data.reached - data.overridden, 'minion')}`;
}
