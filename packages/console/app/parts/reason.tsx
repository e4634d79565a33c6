import { useState } from 'preact/hooks';

/** The longest reason that pillar-api accepts. */
const MAX_BYTES = 1000;

/** Renders the reason field. `reason` is undefined while the text is too long. */
export function useReason(label: string, first = '') {
  const [text, setText] = useState(first);
  const reason = text.replaceAll(/\p{Cc}/gu, ' ').trim();
  const fits = new TextEncoder().encode(reason).length <= MAX_BYTES;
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
      {!fits && (
        <p class="alarm" role="alert">
          A reason can be at most {MAX_BYTES} bytes. Shorten it.
        </p>
      )}
    </>
  );
  return { reason: fits ? reason : undefined, field };
}
