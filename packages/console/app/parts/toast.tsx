import { signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { refresh } from '../api/load.ts';
import { Button } from './controls.tsx';

const SHOWN_MS = 20_000;

const message = signal<{ text: string; undo?: () => Promise<unknown> } | undefined>(undefined);

/** Says what was done, offers to undo it, and reads the screen again. */
export function announce(text: string, undo?: () => Promise<unknown>): void {
  message.value = { text, undo };
  refresh();
}

function dismiss(): void {
  message.value = undefined;
}

export function Toast() {
  const { text, undo } = message.value ?? {};
  useEffect(() => {
    const timer = setTimeout(dismiss, SHOWN_MS);
    return () => clearTimeout(timer);
  }, [message.value]);
  useEffect(() => dismiss, []);
  const onUndo = () => {
    dismiss();
    undo?.().then(
      () => announce('Undone.'),
      (error: Error) => announce(`Undo failed: ${error.message}.`),
    );
  };
  return (
    <div class="toast" role="status">
      {text}
      {undo && (
        <Button class="link" onClick={onUndo}>
          Undo
        </Button>
      )}
    </div>
  );
}
