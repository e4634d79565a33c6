import { z } from 'zod';
import { secretField } from '../http/common.ts';

export const zSaltAnswer = z.strictObject({
  /**
   * `partly`: some masters or minions get none. `unknown`: merges work, but no master confirms that it gets them, or
   * the evidence is missing.
   */
  gets_pillars: z.enum(['yes', 'partly', 'no', 'unknown']),
  /** The most likely cause, without a final period. Absent if the answer is `yes`. */
  cause: z.string().optional(),
  /** The first step, in whole sentences. */
  action: secretField(z.string()).optional(),
});
export type SaltAnswer = z.infer<typeof zSaltAnswer>;
