import { DAY_MS } from './time.ts';

export const CLOCK_JUMP_LIMITS = {
  /** A larger step of the date is a jump. */
  jumpMs: 3_600_000,
  /** A start after a longer downtime looks the same as a start under a wrong date. */
  downtimeMs: DAY_MS,
  /** How long a service must run after a jump before it deletes anything by age. */
  holdMs: DAY_MS,
} as const;

/** Whether a stored time is so far ahead that either it or today's date must be wrong. */
export function isFromFuture(timeMs: number, nowMs: number = Date.now()): boolean {
  return timeMs - nowMs > CLOCK_JUMP_LIMITS.jumpMs;
}
