import { useEffect, useState } from 'preact/hooks';

const TYPING_PAUSE_MS = 300;

/** A value as it was when the user last paused, so that not every key starts a costly request. */
export function useRested<T>(value: T): T {
  const [rested, setRested] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setRested(value), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [value]);
  return rested;
}
