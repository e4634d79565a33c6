import { z } from 'zod';
import { int, zValue } from '../bus/codec.ts';
import { zPillarName, zTgtType } from '../names.ts';
import { pageSchema, secretField, zPageQuery } from './common.ts';
import { defineOperation } from './operation.ts';

/** The query of the operations that change pillars. */
export const zForceQuery = z.strictObject({
  force: z.enum(['true', 'false'], 'must be "true" or "false"').optional(),
});

/** The minions that a row is about. */
const AFFECTED_MINIONS = {
  /** If set, the row applies only to minions that request this environment in addition to `auto`. */
  env: z.string().optional(),
  count: int(),
  /** The first ten, as `master/id`. A service counts as a minion, and is `_services/NAME`. */
  minions: z.array(z.string()),
  /** Whether the row would also apply to a new minion that is in no collection. */
  new_minion: z.boolean(),
};

/** A path at which merged pillars violate a schema. `scope` is the schema's scope: `base` or `collection ID`. */
export const zSchemaViolationRow = z.strictObject({
  name: z.string(),
  path: z.string(),
  reason: z.string(),
  scope: z.string(),
  ...AFFECTED_MINIONS,
});
export type SchemaViolationRow = z.output<typeof zSchemaViolationRow>;

/** The effects of a change on the merged pillars of all minions. */
export const zEffects = z.strictObject({
  /** The number of minions whose pillar changes or gets a broken reference. */
  affected: int(),
  /** One row for each distinct path, old value and new value. Secrets are masked. */
  changes: z.array(
    z.strictObject({
      path: z.string(),
      before: secretField(zValue).optional(),
      after: secretField(zValue).optional(),
      secret: z.enum(['gained', 'lost', 'changed']).optional(),
      /** Set if all of these minions have a broken reference in this pillar, so that none would get the value yet. */
      blocked: z.boolean().optional(),
      /** For a team: set if a lookup secret's other value, if there is one, is in a collection that it may not read. */
      withheld: z.boolean().optional(),
      ...AFFECTED_MINIONS,
    }),
  ),
  /** The references that the change breaks. Affected minions get an error instead of their pillar. */
  broken: z.array(z.strictObject({ path: z.string(), reason: z.string(), ...AFFECTED_MINIONS })),
  /** The schema violations that the change introduces. Omitted if there are none. */
  misfits: z.array(zSchemaViolationRow).optional(),
  /** Whether some rows were omitted. The counts are still complete. */
  more: z.boolean(),
  /** The number of pillar names that have omitted rows. */
  more_names: int().optional(),
  /** For a team: the number of other minions that may change, in values that the team may not read. */
  withheld: int().optional(),
  /** For a team: the number of `affected` minions that also have such values, so that their rows may be incomplete. */
  withheld_in_part: int().optional(),
});
export type Effects = z.output<typeof zEffects>;

/** Describes the minions of one effect by collections. It is empty if none fits. */
const zEffectCollectionCoverage = z.strictObject({
  /** Whether the effect applies to every minion of the estate. */
  all: z.boolean().optional(),
  /** Up to three collections whose members all get the effect, with their sizes after the change. */
  collections: z.array(z.strictObject({ id: z.string(), count: int() })).optional(),
  /** The number of minions that get the effect and are in none of these collections. */
  others: int().optional(),
});
export type EffectCollectionCoverage = z.output<typeof zEffectCollectionCoverage>;

/** A plan's consequences, besides its changes and effects. */
export const zPlanOutcome = z.strictObject({
  /** One entry for each row of `effects.changes`, in the same order. */
  coverage: z.array(zEffectCollectionCoverage),
  /** The number of pillar names that have more rows than `effects` lists. A proposal has `more_paths` instead. */
  effects_more: int().optional(),
  /** Up to 100 probable mistakes. `pillarenv` and `name` are empty unless it is about a pillar. Omitted if empty. */
  warnings: z
    .array(z.strictObject({ pillarenv: z.string(), name: z.string(), detail: z.string() }))
    .optional(),
  /** For files: the first 100 secrets that are removed, restored, moved or taken from a proposal, removals first. */
  secrets: z
    .array(z.strictObject({ op: z.enum(['remove', 'restore', 'move', 'take']), detail: z.string() }))
    .optional(),
  secrets_more: int().optional(),
  /** For files: the permissions that the apply needs beyond an editor's, and any that the caller is `missing`. */
  needs: z
    .array(z.strictObject({ permission: z.string(), missing: z.boolean(), detail: z.string() }))
    .optional(),
  /** For files: the path of the field that each of the `problems` is about. It is empty for a whole record. */
  problem_fields: z.array(z.string()).optional(),
});
export type PlanOutcome = z.output<typeof zPlanOutcome>;
export type MergeWarning = NonNullable<PlanOutcome['warnings']>[number];

/** The minions whose lookups get one value of a secret, among those that the caller may see. */
export const zLookupAudience = z.strictObject({
  /** The Salt environments whose files get this value on at least one minion, starting with `base`. */
  envs: z.array(z.string()),
  /** Whether environments that the master doesn't list get it too, as they do while the name has only shared values. */
  other_envs: z.boolean(),
  /** The number of minions that can look it up. */
  reached: int(),
  /** The number of minions that are known to look it up, or a secret that refers to it. */
  users: int(),
  /** The number of other minions that count as users, because the record of their lookups is incomplete. */
  assumed_users: int(),
  /** The first 20 known users, as `master/id`. */
  minions: z.array(z.string()),
});
export type LookupAudience = z.output<typeof zLookupAudience>;

const zWrittenPillar = z.strictObject({
  name: z.string(),
  tgt_type: zTgtType,
  tgt_id: z.string(),
  pillarenv: z.string(),
  /** Whether the pillar is encrypted as a whole. */
  is_whole_secret: z.boolean(),
  hidden: z.boolean(),
});

/** The result of a write to one pillar, for a request with `Prefer: outcome`. */
export const zWriteOutcome = z.strictObject({
  verb: z.enum(['created', 'changed', 'deleted', 'moved', 'renamed', 'restored', 'rotated']),
  /** The pillar after the write or, if it was deleted, before. */
  pillar: zWrittenPillar,
  /** The pillar before the write. Omitted unless it exists on both sides. */
  former: zWrittenPillar.optional(),
  /** The first ten differences, as outlines. Empty for a deletion and for a whole secret. */
  changes: z.array(z.strictObject({ path: z.string(), before: zValue.optional(), after: zValue.optional() })),
  changes_more: int(),
  /** The minions whose pillar changes. Omitted for callers with scoped roles, if counting takes too long, and for most lookup secrets of large scopes. */
  affected: zEffectCollectionCoverage.extend({ count: int() }).optional(),
  /** For a team: the other minions that may change, in values that it may not read. Omitted if there are none. */
  withheld: int().optional(),
  /** For a lookup secret: who gets it after the write or, if it was deleted, before. Omitted if counting takes too long. */
  lookup: zLookupAudience.optional(),
  /** Set if the pillar now differs from a repository's files. Callers with scoped roles don't get its ID. */
  repository: z.strictObject({ id: z.string().optional() }).optional(),
  warnings: z.array(z.string()),
});
export type WriteOutcome = z.output<typeof zWriteOutcome>;

/** A pillar that refers to a name. */
export const zReferrer = z.strictObject({
  pid: z.string(),
  tgt_type: zTgtType,
  tgt_id: z.string(),
  pillarenv: z.string(),
  name: z.string(),
  /** The first 100 references. `field` is the path of the marker, and `to` is the path that it refers to. */
  references: z.array(z.strictObject({ field: z.string(), tag: z.string(), to: z.string() })),
});
export type Referrer = z.output<typeof zReferrer>;

export const REFERENCE_OPERATIONS = [
  defineOperation('GET /references', {
    summary: 'Lists the pillars that refer to a name',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    query: zPageQuery.extend({ name: zPillarName }),
    answer: pageSchema(zReferrer),
    fields: { name: 'Name of the referenced pillar.' },
    example: { query: { name: 'motd' } },
  }),
] as const;
