import { z } from 'zod';
import { zInventoryFacts } from '../http/inventories.ts';

/** The content of a bridge request's `grains`. */
export const zRequestGrains = z.object({
  /** The inventory that the master would build. */
  facts: zInventoryFacts,
  /** The grains that the master looked for. The request says nothing about any others. */
  names: z.array(z.string()),
  /** True if the master tried to replace the stored inventory with these facts. */
  is_sender: z.boolean(),
  /** True if a minion without an inventory gets its pillar, whatever its grains are. */
  only_stored: z.boolean().optional(),
  /** Limits the comparison to the pillars with these names, and whatever they refer to. */
  pillars: z.array(z.string()).optional(),
});
export type RequestGrains = z.infer<typeof zRequestGrains>;
