import { useState } from 'preact/hooks';

/** The longest reason that pillar-api accepts. */
const MAX_BYTES = 1000;

export type ReasonState = readonly [text: string, setText: (text: string) => void];

let setSubmittedReason: ReasonState[1] | undefined;

/** Runs a form's action. If a dialog asks for a reason meanwhile, the form keeps that reason too. */
export async function submitWithReason<T>([, setText]: ReasonState, action: () => Promise<T>): Promise<T> {
  setSubmittedReason = setText;
  try {
    return await action();
  } finally {
    if (setSubmittedReason === setText) setSubmittedReason = undefined;
  }
}

/** Holds the reason of a dialog that interrupts a form's action. */
export function useDialogReason(initialText: string): ReasonState {
  const [text, setText] = useState(initialText);
  const update = (next: string) => {
    setText(next);
    setSubmittedReason?.(next);
  };
  return [text, update];
}

/** Renders the reason field. `reason` is undefined while the text is too long. */
export function buildReasonField(label: string, [text, setText]: ReasonState) {
  const reason = text.replaceAll(/\p{Cc}/gu, ' ').trim();
  const isWithinLimit = new TextEncoder().encode(reason).length <= MAX_BYTES;
  const field = (
    <>
      <label class="reason">
        {label}
        <input
          autocomplete="off"
          value={text}
          onInput={({ currentTarget }) => setText(currentTarget.value)}
        />
      </label>
      {!isWithinLimit && (
        <p class="alarm" role="alert">
          A reason can be at most {MAX_BYTES} bytes. Shorten it.
        </p>
      )}
    </>
  );
  return { reason: isWithinLimit ? reason : undefined, field };
}
