import { formatName } from '@colonnade/value/json';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { Button } from './controls.tsx';

type ModalProps = { label: string; onClose: () => void; children: ComponentChildren };

/** A dialog that stays open while it is mounted. Its first field gets the focus. */
export function Modal({ label, onClose, children }: ModalProps) {
  const ref = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const dialog = ref.current as HTMLDialogElement;
    dialog.showModal();
    dialog.querySelector<HTMLElement>('input, select, .main:enabled')?.focus();
    // Closing the dialog restores the focus.
    return () => dialog.close();
  }, []);
  return (
    <dialog ref={ref} class="question modal" aria-label={label} onCancel={() => onClose()}>
      {children}
    </dialog>
  );
}

type NoticeProps = {
  title: string;
  onClose: () => void;
  otherButton?: ComponentChildren;
  children: ComponentChildren;
};

/** The content of a read-only dialog. */
export function ReadOnlyDialogBody({ title, onClose, otherButton, children }: NoticeProps) {
  return (
    <div class="confirm">
      <h3>{title}</h3>
      {children}
      <div class="row">
        <Button onClick={onClose}>Close</Button>
        {otherButton}
      </div>
    </div>
  );
}

/** Lists the fields of a record, omitting empty ones. */
export function RecordFieldList({ rows }: { rows: Record<string, string | undefined> }) {
  return (
    <dl class="details">
      {Object.entries(rows).map(
        ([name, text]) =>
          text && (
            <div key={name}>
              <dt>{name}</dt>
              <dd>{formatName(text)}</dd>
            </div>
          ),
      )}
    </dl>
  );
}
