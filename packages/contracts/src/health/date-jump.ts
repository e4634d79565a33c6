import { z } from 'zod';
import { int } from '../bus/codec.ts';

export const DATE_LIMITS = {
  /** A larger step of the date is a jump. */
  jumpMs: 3_600_000,
  /** A start after a longer downtime looks the same as a start under a wrong date. */
  downtimeMs: 86_400_000,
  /** How long a service must run after a jump before it deletes anything by age. */
  holdMs: 86_400_000,
} as const;

/** `by_ms` is negative for a jump back, and `wait_ms` is how much longer the new date must hold. */
export const zDateJump = z.object({ by_ms: int(), at_start: z.boolean(), wait_ms: int() });
export type DateJump = z.infer<typeof zDateJump>;
