/** Another host's clock, which was read at some moment between two times on this process's monotonic clock. */
export type ClockReading = { clockMs: number; askedAtMs: number; answeredAtMs: number };

/** Grants and identities tolerate five seconds, so a host must stop before it is that far off. */
const TOLERANCE_MS = 4000;

/**
 * Compares this host's clock with the others. Each host has one vote, including this one, so two hosts never form a
 * majority. A delay only widens a reading's range, and so cannot make a correct clock look wrong.
 * @param readings one for each other host
 * @param originMs this host's time when the monotonic clock was zero. It changes when the clock is set
 * @returns the problem, if most hosts are ahead of this one or most are behind it
 */
export function checkClockSkew(readings: readonly ClockReading[], originMs: number): string | undefined {
  const leads = {
    'ahead of': readings.map(({ clockMs, askedAtMs }) => originMs + askedAtMs - clockMs),
    behind: readings.map(({ clockMs, answeredAtMs }) => clockMs - (originMs + answeredAtMs)),
  };
  for (const [direction, offsetsMs] of Object.entries(leads)) {
    const largeOffsetsMs = offsetsMs.filter((ms) => ms > TOLERANCE_MS);
    if (2 * largeOffsetsMs.length <= readings.length + 1) continue;
    const seconds = Math.round(Math.min(...largeOffsetsMs) / 1000);
    return `this host's clock is ${seconds} s ${direction} most other hosts, so synchronize it with NTP`;
  }
  return undefined;
}
