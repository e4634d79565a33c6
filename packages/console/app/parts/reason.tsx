import { useState } from 'preact/hooks';

/** The most that pillar-api takes. */
const MAX_BYTES = 1000;

/** A field for a reason. `reason` is undefined while it is too long. */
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
          A reason has at most {MAX_BYTES} bytes. Shorten it.
        </p>
      )}
    </>
  );
  return { reason: fits ? reason : undefined, field };
}
