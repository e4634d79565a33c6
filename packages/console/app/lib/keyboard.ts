import { useLayoutEffect, useRef } from 'preact/hooks';

/** Listens for keys pressed outside fields and dialogs, without Ctrl or Command. */
export function useShortcuts(onKey: (event: KeyboardEvent) => void): void {
  useLayoutEffect(() => {
    const listener = (event: KeyboardEvent) => {
      const isTyping = (event.target as Element).closest('input:not([type=range]), textarea, select, dialog');
      // On many keyboards, brackets need AltGr, which Windows reports as Ctrl and Alt.
      if (!isTyping && !event.metaKey && (!event.ctrlKey || event.altKey)) onKey(event);
    };
    addEventListener('keydown', listener);
    return () => removeEventListener('keydown', listener);
  });
}

/** Returns a ref whose element is focused when it mounts. */
export function useFocusOnMount<T extends HTMLElement>() {
  const ref = useRef<T>(null);
  useLayoutEffect(() => ref.current?.focus(), []);
  return ref;
}

export function focusOn(selector: string): void {
  document.querySelector<HTMLElement>(selector)?.focus();
}

/** Returns a `keydown` handler that acts on Escape and stops the event from propagating. */
export function onEscape(action: () => void): (event: KeyboardEvent) => void {
  return (event) => {
    // The editor uses Escape to close its list of completions.
    if (event.key !== 'Escape' || event.defaultPrevented) return;
    event.stopPropagation();
    // Otherwise the browser would also close the dialog underneath the one that `action` closes.
    event.preventDefault();
    action();
  };
}
