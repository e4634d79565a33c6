import { z } from 'zod';
import { int } from '../bus/codec.ts';

export const zDateJump = z.object({
  /** Negative for a jump back. */
  by_ms: int(),
  /** The sum of all jumps since the date was last trusted, which is near zero after a correction. */
  net_ms: int(),
  at_start: z.boolean(),
  /** How much longer the new date must hold. */
  wait_ms: int(),
});
export type DateJump = z.infer<typeof zDateJump>;
