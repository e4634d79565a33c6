import { CLOCK_JUMP_LIMITS, type DateJump } from '@colonnade/contracts';

/** The last date that a service saw, and the jump that it is still waiting out. */
export type LastSeenDate = { seenMs: number; jump?: DateJump | undefined };

/** Compares the date with the monotonic clock, which has advanced by `elapsedMs` since the mark. */
export function advanceLastSeenDate(
  { seenMs, jump }: LastSeenDate,
  nowMs: number,
  elapsedMs: number,
): LastSeenDate {
  const jumpMs = nowMs - seenMs - elapsedMs;
  if (Math.abs(jumpMs) > CLOCK_JUMP_LIMITS.jumpMs)
    return { seenMs: nowMs, jump: addJump(jump, jumpMs, false) };
  if (jump === undefined || jump.wait_ms <= elapsedMs) return { seenMs: nowMs };
  return { seenMs: nowMs, jump: { ...jump, wait_ms: jump.wait_ms - elapsedMs } };
}

/** Continues from an earlier process's mark. Downtime doesn't shorten the wait, because no monotonic clock measured it. */
export function resumeLastSeenDate({ seenMs, jump }: LastSeenDate, nowMs: number): LastSeenDate {
  const jumpMs = nowMs - seenMs;
  if (jumpMs > CLOCK_JUMP_LIMITS.downtimeMs || jumpMs < -CLOCK_JUMP_LIMITS.jumpMs)
    return { seenMs: nowMs, jump: addJump(jump, jumpMs, true) };
  return { seenMs: nowMs, jump };
}

function addJump(previous: DateJump | undefined, by_ms: number, at_start: boolean): DateJump {
  return { by_ms, net_ms: (previous?.net_ms ?? 0) + by_ms, at_start, wait_ms: CLOCK_JUMP_LIMITS.holdMs };
}

/** The stored form is `SEEN`, or `SEEN BY NET WAIT start|running`, in milliseconds. */
export function formatLastSeenDate({ seenMs, jump }: LastSeenDate): string {
  if (jump === undefined) return String(seenMs);
  return `${seenMs} ${jump.by_ms} ${jump.net_ms} ${jump.wait_ms} ${jump.at_start ? 'start' : 'running'}`;
}

/** @returns undefined if the text is not a mark */
export function parseLastSeenDate(text: string): LastSeenDate | undefined {
  const [, seenMs, jumpMs, netMs, waitMs, phase] =
    /^(\d{1,15})(?: (-?\d{1,15}) (-?\d{1,15}) (\d{1,15}) (\w+))?/u.exec(text) ?? [];
  if (seenMs === undefined) return undefined;
  if (jumpMs === undefined) return { seenMs: Number(seenMs) };
  const jump = {
    by_ms: Number(jumpMs),
    net_ms: Number(netMs),
    at_start: phase === 'start',
    wait_ms: Number(waitMs),
  };
  return { seenMs: Number(seenMs), jump };
}
