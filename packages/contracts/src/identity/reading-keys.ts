import { z } from 'zod';
import { zRoleScope, zTeamRole } from '../http/tokens.ts';

/** Where a credential may reveal secrets. */
export const zRevealRights = z.strictObject({
  everywhere: z.boolean(),
  scopes: z.array(zRoleScope),
  /** Only `secret-reader` roles. */
  team_roles: z.array(zTeamRole),
});
export type RevealRights = z.output<typeof zRevealRights>;

/**
 * An enrollment of a service whose creator could reveal secrets, with the rights that they had then. It never changes.
 * Any other enrollment handles only events.
 */
export const zReadingKey = z.strictObject({
  sid: z.string(),
  service: z.string(),
  creator: z.string(),
  rights: zRevealRights,
});
export type ReadingKey = z.output<typeof zReadingKey>;
