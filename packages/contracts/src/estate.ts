import { z } from 'zod';
import { int } from './codec.ts';
import { defineEndpoint, subjectOf } from './endpoints.ts';
import { LIMITS } from './limits.ts';
import { zCollectionId, zMasterId, zMinionId } from './names.ts';

/**
 * A merger tells of a minion it sees for the first time; pillar-api registers it when the master's policy says so.
 * Idempotent. The master's token comes along, so that a merger cannot make up minions of masters that never asked.
 * With `register: false` nothing is written: the answer has the collections that the minion would be a member of, if it is not there.
 * Errors: unauthorized, unknown_master, unknown_minion (policy `refuse`).
 */
export const estateRegisterMinion = defineEndpoint({
  subject: subjectOf('estate', 'register-minion'),
  server: 'pillar-api',
  callers: ['pillar-merger'],
  request: z.strictObject({
    token: z.string().min(1).max(8192),
    master: zMasterId,
    minion_id: zMinionId,
    register: z.boolean().optional(),
  }),
  response: z.strictObject({ collections: z.array(zCollectionId).optional() }),
});

/**
 * A merger misses generated values of a minion. pillar-api makes those whose recipes it finds in the minion's scopes.
 * Idempotent. Errors: unauthorized, unknown_master.
 */
export const estateGenerate = defineEndpoint({
  subject: subjectOf('estate', 'generate'),
  server: 'pillar-api',
  callers: ['pillar-merger'],
  request: z.strictObject({
    token: z.string().min(1).max(8192),
    master: zMasterId,
    minion_id: zMinionId,
    /** The names of the missing pillars, each `generated/ID`. */
    names: z.array(z.string().max(64)).min(1),
  }),
  /** The values that cannot be made, and why. */
  response: z.strictObject({ refused: z.array(z.strictObject({ name: z.string(), reason: z.string() })) }),
});

/**
 * The minions that a change touches: all of them, the members of a collection and of its descendants, or one minion.
 */
export const zTouched = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('all') }),
  z.strictObject({ kind: z.literal('collection'), id: zCollectionId }),
  z.strictObject({ kind: z.literal('minion'), master: zMasterId, id: zMinionId }),
]);
export type Touched = z.infer<typeof zTouched>;

/** A minion as hooks are told of it. */
export const zTouchedMinion = z.strictObject({
  master: z.string(),
  id: z.string(),
  hostname: z.string(),
  agent_type: z.string(),
  roles: z.array(z.string()),
});
export type TouchedMinion = z.infer<typeof zTouchedMinion>;

/** The minions a change touches, page by page; a page may be short or empty and still have a next one. */
export const estateListTouched = defineEndpoint({
  subject: subjectOf('estate', 'list-touched'),
  server: 'pillar-api',
  callers: ['hook-runner'],
  request: z.strictObject({
    touched: zTouched,
    after: z.string().max(1024).optional(),
    limit: int({ min: 1, max: LIMITS.pageRows }),
  }),
  response: z.strictObject({ minions: z.array(zTouchedMinion), next: z.string().optional() }),
});

/** How large the estate is, for the log of a generation. Each version of a technique counts. */
export const estateTotals = defineEndpoint({
  subject: subjectOf('estate', 'totals'),
  server: 'pillar-api',
  callers: ['hook-runner'],
  request: z.strictObject({}),
  response: z.strictObject({ nodes: int(), rules: int(), directives: int(), techniques: int() }),
});
