import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { defineOperation } from './operation.ts';

const zAccessEntry = z.strictObject({
  kind: z.enum([
    'group',
    'ci_rule',
    'token',
    'sign_in',
    'root_key',
    'pillar_tree',
    'master',
    'minion',
    'service',
  ]),
  /** A minion is named `MASTER/ID`, and a pillar tree after its master. */
  name: z.string(),
  /** The ID of a token or sign-in. Only auditors get it. */
  token_id: z.string().optional(),
  /** The team that owns a minion or a service. */
  team: z.string().optional(),
  /** The users who created the keys with which a service reads pillars. Absent if crypto-kms doesn't answer. */
  key_creators: z.array(z.string()).optional(),
  reason: z.string(),
});
export type AccessEntry = z.infer<typeof zAccessEntry>;

const zAccessList = z.strictObject({
  /** Includes the entries that are withheld or cut. */
  count: int(),
  /** The number of entries that the caller may not see. */
  withheld: int(),
  /** The number of entries that were left out because the list is too long. */
  cut: int(),
  entries: z.array(zAccessEntry),
});
export type AccessList = z.infer<typeof zAccessList>;

/** `GET /pillars/{pid}/access`. The lists may name someone who could not really obtain the value. */
const zPillarAccess = z.strictObject({
  /** Those who can reveal the secret, or read the value if it isn't one. */
  readers: zAccessList,
  /** The minions that can request it, even if another scope overrides it. */
  minions: zAccessList,
  /** The masters of those minions. */
  masters: zAccessList,
  /** The services that get it, even if another scope overrides it. */
  services: zAccessList,
  /** Those who could have it delivered to a host. */
  editors: zAccessList,
  /** The other minions that could get it by changing their own grains. */
  by_grains: zAccessList,
  warnings: z.array(z.string()),
});
export type PillarAccess = z.infer<typeof zPillarAccess>;

export const PILLAR_ACCESS_OPERATIONS = [
  defineOperation('GET /pillars/:pid/access', {
    summary: 'Lists who can obtain a secret, and why. Only for auditors, admins and the team that owns it',
    permission: 'estate:read',
    scope: 'estate',
    team: 'own',
    floor: true,
    answer: zPillarAccess,
    example: { params: { pid: '$task_pillar' } },
  }),
] as const;
