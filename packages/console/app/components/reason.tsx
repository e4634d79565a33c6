import { useState } from 'preact/hooks';

/** The longest reason that pillar-api accepts. */
const MAX_BYTES = 1000;

/** Renders the reason field. `reason` is undefined while the text is too long. */
export function useReasonField(label: string, initialText = '') {
  const [text, setText] = useState(initialText);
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
