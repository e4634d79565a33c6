import { useLayoutEffect, useRef } from 'preact/hooks';

/** Hears keys that are pressed outside of fields and dialogs, without Ctrl or Command. */
export function useShortcuts(hear: (event: KeyboardEvent) => void): void {
  useLayoutEffect(() => {
    const listener = (event: KeyboardEvent) => {
      const isTyping = (event.target as Element).closest('input:not([type=range]), textarea, select, dialog');
      // On many keyboards, brackets need AltGr, which Windows reports as Ctrl and Alt.
      if (!isTyping && !event.metaKey && (!event.ctrlKey || event.altKey)) hear(event);
    };
    addEventListener('keydown', listener);
    return () => removeEventListener('keydown', listener);
  });
}

/** A ref whose element takes the focus when it appears. */
export function useFocus<T extends HTMLElement>() {
  const ref = useRef<T>(null);
  useLayoutEffect(() => ref.current?.focus(), []);
  return ref;
}

export function focusOn(selector: string): void {
  document.querySelector<HTMLElement>(selector)?.focus();
}

/** A handler of `keydown` that acts on Escape, and keeps the key from what is around it. */
export function onEscape(act: () => void): (event: KeyboardEvent) => void {
  return (event) => {
    // The editor uses Escape to close its list of completions.
    if (event.key !== 'Escape' || event.defaultPrevented) return;
    event.stopPropagation();
    act();
  };
}
