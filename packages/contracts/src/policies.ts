import { z } from 'zod';
import { int } from './codec.ts';

/** How often a technique runs on a minion: for `one` directive, once for all of them `merged`, or `many` times. */
export const zInstances = z.enum(['one', 'merged', 'many']);

/** A directive as one rule applies it. */
const zUse = z.strictObject({
  rule: z.string(),
  rule_name: z.string(),
  directive: z.string(),
  directive_name: z.string(),
  /** 0 is the highest. Absent if the minion lacks the directive. */
  priority: int().optional(),
});

export const zExplainedPolicies = z.strictObject({
  /** In the order in which they run. */
  order: z.array(
    z.strictObject({
      id: z.string(),
      /** Why it cannot run. It then has no `technique` and no `instances`. */
      error: z.string().optional(),
      technique: z.string().optional(),
      instances: zInstances.optional(),
      directives: z.array(zUse),
      /** What does not run because this policy does. */
      discarded: z.array(zUse.extend({ reason: z.string() })),
    }),
  ),
  /** Pillars that only have the name of a technique, directive or rule. The minion gets them as they are. */
  ignored: z.array(z.strictObject({ name: z.string(), reason: z.string() })),
});
export type ExplainedPolicies = z.infer<typeof zExplainedPolicies>;
