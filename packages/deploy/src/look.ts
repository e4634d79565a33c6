import { messageOf } from './text.ts';

/** `detail` says what was seen, or what is wrong. A `warning` is no fault yet. */
export type Finding = { check: string; ok: boolean; warning?: boolean; detail: string };

const SLOW_MS = 3000;

/** Runs one check, which returns what it saw or throws what is wrong. */
export async function look(check: string, see: () => Promise<string> | string): Promise<Finding> {
  try {
    return { check, ok: true, detail: await see() };
  } catch (thrown) {
    return { check, ok: false, detail: messageOf(thrown) };
  }
}

/** Says so if a process took long to answer, or if the time ran out. A slow process has no fault. */
export function withDuration(finding: Finding, tookMs: number, timeoutMs: number): Finding {
  const seconds = Math.round(tookMs / 1000);
  if (finding.ok && tookMs >= SLOW_MS)
    return { ...finding, detail: `${finding.detail}, but slow: it answered after ${seconds} s` };
  // A timer may fire a moment early.
  if (finding.ok || tookMs < 0.95 * timeoutMs) return finding;
  const detail = `no answer within ${seconds} s: it is down or very slow, and --timeout waits longer (${finding.detail})`;
  return { ...finding, detail };
}
