import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { buildSubject, defineEndpoint } from '../bus/endpoints.ts';
import { LIMITS } from '../limits.ts';
import { zCollectionId, zMasterId, zMinionId } from '../names.ts';

/**
 * Reports a minion that a merger has not seen before. pillar-api registers it if the master's policy allows. The call
 * is idempotent, and it requires the master's token so that a merger cannot invent minions for other masters. With
 * `register: false`, nothing is written, and the response lists the collections that an unknown minion would join.
 * Without `minion_id`, it registers the token itself, if that is newer than the backup from which the estate was restored.
 * Errors: unauthorized, unknown_master, unknown_minion (policy `refuse`).
 */
export const estateRegisterMinion = defineEndpoint({
  subject: buildSubject('estate', 'register-minion'),
  server: 'pillar-api',
  callers: ['pillar-merger'],
  request: z.strictObject({
    token: z.string().min(1).max(8192),
    master: zMasterId,
    minion_id: zMinionId.optional(),
    register: z.boolean().optional(),
  }),
  response: z.strictObject({ collections: z.array(zCollectionId).optional() }),
});

/**
 * Asks pillar-api to create a minion's missing generated values from the recipes in the minion's scopes. Idempotent.
 * Errors: unauthorized, unknown_master.
 */
export const estateGenerateMinionValues = defineEndpoint({
  subject: buildSubject('estate', 'generate'),
  server: 'pillar-api',
  callers: ['pillar-merger'],
  request: z.strictObject({
    token: z.string().min(1).max(8192),
    master: zMasterId,
    minion_id: zMinionId,
    /** The names of the missing pillars, each `generated/ID`. */
    names: z.array(z.string().max(64)).min(1),
  }),
  /** The values that cannot be generated, and why. */
  response: z.strictObject({ refused: z.array(z.strictObject({ name: z.string(), reason: z.string() })) }),
});

/**
 * The minions that a change affects: all of them, the members of a collection and its descendants, or one minion.
 * `users` narrows a collection, or else all minions, down to those that some changed secrets or techniques can reach.
 */
export const zAffectedTarget = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('all') }),
  z.strictObject({ kind: z.literal('collection'), id: zCollectionId }),
  z.strictObject({ kind: z.literal('minion'), master: zMasterId, id: zMinionId }),
  z.strictObject({
    kind: z.literal('users'),
    collection: zCollectionId.optional(),
    changes: z.array(z.strictObject({ pid: z.string(), clock: int() })).max(LIMITS.pageRows),
  }),
]);
export type AffectedTarget = z.infer<typeof zAffectedTarget>;

/** A minion as it is described to hooks. */
export const zAffectedMinionInfo = z.strictObject({
  master: z.string(),
  id: z.string(),
  hostname: z.string(),
  agent_type: z.string(),
  roles: z.array(z.string()),
});
export type AffectedMinionInfo = z.infer<typeof zAffectedMinionInfo>;

/** Lists the minions that a change affects. A short or empty page is not necessarily the last. */
export const estateListAffectedMinions = defineEndpoint({
  subject: buildSubject('estate', 'list-touched'),
  server: 'pillar-api',
  callers: ['hook-runner'],
  request: z.strictObject({
    touched: zAffectedTarget,
    after: z.string().max(1024).optional(),
    limit: int({ min: 1, max: LIMITS.pageRows }),
  }),
  response: z.strictObject({ minions: z.array(zAffectedMinionInfo), next: z.string().optional() }),
});

/** Returns the size of the estate for a generation's log. Each version of a technique counts separately. */
export const estateTotals = defineEndpoint({
  subject: buildSubject('estate', 'totals'),
  server: 'pillar-api',
  callers: ['hook-runner'],
  request: z.strictObject({}),
  response: z.strictObject({ nodes: int(), rules: int(), directives: int(), techniques: int() }),
});
