/** Far more than the rounding of `Date.now()`, and less than the smallest step that NTP makes. */
const MAX_DRIFT_MS = 100;

let originMs = performance.timeOrigin;

/**
 * Converts a reading of `performance.now()` to the host's date, keeping the fractions of a millisecond. The two clocks
 * move apart when the date is corrected or the host is suspended.
 */
export function toEpochMs(monotonicMs: number): number {
  const currentOriginMs = Date.now() - performance.now();
  if (Math.abs(currentOriginMs - originMs) > MAX_DRIFT_MS) originMs = currentOriginMs;
  return originMs + monotonicMs;
}
