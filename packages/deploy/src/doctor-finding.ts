import { getErrorMessage } from './text.ts';

/**
 * The result of a check. `detail` says what was found or what is wrong, and a `warning` does not count as a failure.
 */
export type DoctorFinding = { check: string; ok: boolean; warning?: boolean; detail: string };

const SLOW_MS = 3000;

/** Runs a check, which either returns a description of what it found or throws. */
export async function runCheck(check: string, run: () => Promise<string> | string): Promise<DoctorFinding> {
  try {
    return { check, ok: true, detail: await run() };
  } catch (error) {
    return { check, ok: false, detail: getErrorMessage(error) };
  }
}

/** Adds a note if a process was slow to answer or timed out. Being slow is not a failure. */
export function withSlowResponseNote(
  finding: DoctorFinding,
  elapsedMs: number,
  timeoutMs: number,
): DoctorFinding {
  const seconds = Math.round(elapsedMs / 1000);
  if (finding.ok && elapsedMs >= SLOW_MS)
    return { ...finding, detail: `${finding.detail}, but responding slowly (${seconds} s)` };
  // A timer may fire a moment early.
  if (finding.ok || elapsedMs < 0.95 * timeoutMs) return finding;
  const detail = `no answer within ${seconds} s: it is down or very slow; use --timeout to wait longer (${finding.detail})`;
  return { ...finding, detail };
}
