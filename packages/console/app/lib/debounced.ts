import { useEffect, useState } from 'preact/hooks';

const DEBOUNCE_MS = 300;

/** Debounces a value, so that typing does not start an expensive request on every keystroke. */
export function useDebounced<T>(value: T): T {
  const [debounced, setDebounced] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setDebounced(value), DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [value]);
  return debounced;
}
