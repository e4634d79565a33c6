import { useEffect, useState } from 'preact/hooks';

const TYPING_PAUSE_MS = 300;

/** Debounces a value, so that typing does not start an expensive request on every keystroke. */
export function useDebounced<T>(value: T): T {
  const [rested, setRested] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setRested(value), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [value]);
  return rested;
}
