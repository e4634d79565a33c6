import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { LIMITS } from '../limits.ts';

const zText = z.string().max(512);
/** `digest` stands for the value that the lookup gets, or for its failure. */
const zLookups = z
  .array(z.object({ name: zText, env: zText.optional(), pillarenv: z.string().optional(), digest: zText }))
  .max(LIMITS.usedLookups);

/** The lookups that one request of a minion adds to its record of use. */
export const zSecretUseReport = z.object({
  master: z.string(),
  id: z.string(),
  day: z.iso.date(),
  /** The clock at which the lookups were resolved. Absent if it is unknown. */
  clock: int().optional(),
  is_served: z.boolean(),
  lookups: zLookups,
  /** Completes a record that was incomplete in this epoch, and replaces its digests. */
  restart: z
    .object({
      epoch: zText,
      digest: zText.optional(),
      previous_digest: zText.optional(),
      lookups: zLookups,
      /** Whether the minion's last generation already has `digest`. */
      is_checked: z.boolean(),
    })
    .optional(),
});
export type SecretUseReport = z.infer<typeof zSecretUseReport>;
