import { signal } from '@preact/signals';
import { useEffect, useLayoutEffect } from 'preact/hooks';
import { ApiError } from '../api/client.ts';
import { isTransient, refreshScreen } from '../api/load.ts';
import { runWritesCollectingProposals, takeWarnings } from '../api/write.ts';
import { takeHasRepeated } from '../api/write-ids.ts';
import { formatCount } from '../lib/format.ts';
import { linkTo } from '../lib/router.ts';
import { Button } from './controls.tsx';

const TOAST_DURATION_MS = 20_000;
const REPEAT_NOTE = 'Your first try had worked. ';

type Write = () => Promise<unknown>;
type Message = {
  text: string;
  undo?: Write | readonly Write[];
  link?: { href: string; text: string };
};

const message = signal<Message | undefined>(undefined);

/** Shows a confirmation with the write's warnings and an optional Undo button, and refreshes the screen. */
export function showToast(text: string, undo?: Message['undo']): void {
  // After a lost response, the version that an undo expects may be someone else's.
  message.value = takeHasRepeated()
    ? { text: `${REPEAT_NOTE}${withWarnings(text)}` }
    : { text: withWarnings(text), undo };
  refreshScreen();
}

function withWarnings(text: string): string {
  return [text, ...takeWarnings().map((warning) => `Warning: ${warning}.`)].join(' ');
}

/**
 * Reports that changes became proposals, and links to them.
 * @param saved the number of other changes that were saved, or a sentence describing them
 */
export function showProposedToast(ids: readonly string[], saved: number | string = 0): void {
  const savedNote =
    typeof saved === 'string' ? saved : saved > 0 ? `${formatCount(saved, 'other change')} saved.` : '';
  const link =
    ids.length === 1
      ? { href: linkTo(['proposals', ...ids]), text: 'Open the proposal' }
      : { href: linkTo(['proposals']), text: 'Open the proposals' };
  const note = takeHasRepeated() ? REPEAT_NOTE : '';
  message.value = {
    text: withWarnings(
      `${note}${formatCount(ids.length, 'change')} proposed, not saved. ${savedNote}`.trim(),
    ),
    link,
  };
  refreshScreen();
}

function dismiss(): void {
  message.value = undefined;
}

/**
 * Runs every undo, even if some are refused.
 * @throws the first refusal, once all have run; Error if the user cancels
 */
async function undoAll(undos: readonly Write[]): Promise<void> {
  dismiss();
  let refusal: ApiError | undefined;
  const recordRefusal = (error: unknown) => {
    if (!(error instanceof ApiError)) throw error;
    refusal ??= error;
  };
  const ids = await runWritesCollectingProposals(undos.map((undo) => () => undo().catch(recordRefusal)));
  if (refusal !== undefined) throw refusal;
  if (ids.length > 0) showProposedToast(ids, undos.length - ids.length);
  else showToast('Undone.');
}

export function Toast() {
  const { text, undo = [], link } = message.value ?? {};
  const undos = [undo].flat();
  // The previous message's timer must stop before it can dismiss this one.
  useLayoutEffect(() => {
    // Keep the toast open while it is hovered or focused.
    const timer = setInterval(
      () => document.querySelector('.toast:is(:hover, :focus-within)') ?? dismiss(),
      TOAST_DURATION_MS,
    );
    return () => clearInterval(timer);
  }, [message.value]);
  useEffect(() => dismiss, []);
  const onUndo = () =>
    undoAll(undos).catch((error: Error) =>
      isTransient(error)
        ? showToast(`Undo was not confirmed: ${error.message}.`, undos)
        : showToast(`Undo failed: ${error.message}.`),
    );
  return (
    <div class="toast" role="status">
      {text}
      {link && (
        <a class="link" href={link.href}>
          {link.text}
        </a>
      )}
      {undos.length > 0 && (
        <Button class="link" onClick={onUndo}>
          Undo
        </Button>
      )}
    </div>
  );
}
