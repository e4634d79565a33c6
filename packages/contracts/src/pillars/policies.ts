import { z } from 'zod';
import { int } from '../bus/codec.ts';

/** How a technique runs on a minion: for only `one` directive, once with all directives `merged`, or `many` times. */
export const zTechniqueInstanceMode = z.enum(['one', 'merged', 'many']);

/** A directive as applied by one rule. */
const zDirectiveUse = z.strictObject({
  rule: z.string(),
  rule_name: z.string(),
  directive: z.string(),
  directive_name: z.string(),
  /** 0 is the highest priority. Absent if the minion does not have the directive. */
  priority: int().optional(),
});

export const zExplainedPolicies = z.strictObject({
  /** In the order in which they run. */
  order: z.array(
    z.strictObject({
      id: z.string(),
      /** Why the policy cannot run. If set, `technique` and `instances` are absent. */
      error: z.string().optional(),
      technique: z.string().optional(),
      instances: zTechniqueInstanceMode.optional(),
      directives: z.array(zDirectiveUse),
      /** The directives that were discarded in favor of this policy. */
      discarded: z.array(zDirectiveUse.extend({ reason: z.string() })),
    }),
  ),
  /**
   * Pillars that have the name of a technique, directive or rule, but are not valid definitions. The minion gets them
   * unchanged.
   */
  ignored: z.array(z.strictObject({ name: z.string(), reason: z.string() })),
});
export type ExplainedPolicies = z.infer<typeof zExplainedPolicies>;
