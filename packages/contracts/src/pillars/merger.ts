import { z } from 'zod';
import { int, zValue } from '../bus/codec.ts';
import { buildSubject, defineEndpoint, itemResultSchema } from '../bus/endpoints.ts';
import { secretField } from '../http/common.ts';
import { LIMITS } from '../limits.ts';
import { zCollectionId, zMasterId, zMasterIdOrServices, zMinionId, zPillarName, zTgtType } from '../names.ts';
import { zProvenance, zSecretSources } from './accepted.ts';
import { mergerCompileCodec } from './compile-codec.ts';

/** The placeholder shown instead of a secret's value. */
export const SECRET_MASK = '*******';

/** A pillarenv as a master sends it: either `auto` or a comma-separated list of environments. */
export const zPillarenvRequest = z
  .string()
  .min(1, 'pillarenv is empty')
  .refine(
    (text) => Buffer.byteLength(text) <= LIMITS.pillarenvBytes,
    `pillarenv is longer than ${LIMITS.pillarenvBytes} bytes`,
  )
  .refine((text) => !/[\u0000-\u001f\u007f]/u.test(text), 'pillarenv contains a control character');

export const zPillarOrigin = z.strictObject({
  /** Null if a previewed change would create the pillar. */
  pid: z.string().nullable(),
  tgt_type: zTgtType,
  tgt_id: z.string(),
  pillarenv: z.string(),
  /** For an unsaved value, the zero-based index of the change that it comes from. */
  change: int().optional(),
});
export type PillarOrigin = z.infer<typeof zPillarOrigin>;

/**
 * Whether the value comes from an unsaved change. Such a value could turn out to be a secret, so it is treated as one,
 * just as in the preview request.
 */
function isFromUnsavedChange({ winner, overrode, merge }: Readonly<Record<string, unknown>>): boolean {
  const origins = [winner, merge === undefined ? [] : overrode].flat();
  return origins.some((origin) => (origin as { change?: unknown } | undefined)?.change !== undefined);
}

export const zExplainedKey = z.strictObject({
  name: z.string(),
  is_secret: z.boolean(),
  /** The plain value or SECRET_MASK. Null if values are omitted, or if the merger was not given this value. */
  value: secretField(zValue, isFromUnsavedChange),
  winner: zPillarOrigin,
  /** The origins that the winner overrode, nearest first. */
  overrode: z.array(zPillarOrigin),
});

export const zExplanation = z.strictObject({
  clock: int(),
  master: z.string(),
  minion_id: z.string(),
  /** The environments as resolved and allowed, joined with commas. */
  pillarenv: z.string(),
  /** The collections that the minion belongs to through membership rules, if any. */
  rule_collections: z.array(z.string()).optional(),
  /** The environments that were read, in the order they are applied: a later one wins. */
  scopes: z.array(z.string()),
  keys: z.array(zExplainedKey),
});
export type Explanation = z.infer<typeof zExplanation>;

/** An unsaved change with its target resolved. The value is not sent to the merger. */
export const zUnsavedChange = z.strictObject({
  op: z.enum(['set', 'delete']),
  tgt_type: zTgtType,
  tgt_id: z.string(),
  pillarenv: z.string(),
  name: zPillarName,
  is_secret: z.boolean(),
});
export type UnsavedChange = z.infer<typeof zUnsavedChange>;

/** A scope's past contents. The values are not sent to the merger. */
export const zPastScopeContents = z.strictObject({
  pillarenv: z.string(),
  pillars: z.array(
    z.strictObject({
      pid: z.string(),
      tgt_type: zTgtType,
      tgt_id: z.string(),
      name: z.string(),
      is_secret: z.boolean(),
    }),
  ),
});
export type PastScopeContents = z.infer<typeof zPastScopeContents>;

/** A minion's past memberships, used instead of its current record. The minion may since have been deleted. */
const zPastMemberships = z.strictObject({
  collections: z.array(z.string()),
  by_rule: z.array(z.string()).optional(),
  /** These collections and all their ancestors. */
  tree: z.array(z.strictObject({ id: z.string(), parent_id: z.string().optional(), owner: z.string() })),
  /** The master's plain environments. Defaults to the current ones. */
  envs: z.array(z.string()).optional(),
});
export type PastMemberships = z.infer<typeof zPastMemberships>;

/** Hypothetical memberships that replace a minion's own, in merge order. */
export const zPreviewCollections = z
  .array(zCollectionId)
  .max(LIMITS.collectionsPerMinion, `more than ${LIMITS.collectionsPerMinion} collections`)
  .refine((ids) => new Set(ids).size === ids.length, 'a collection is listed twice');

export const mergerExplain = defineEndpoint({
  subject: buildSubject('merger', 'explain'),
  server: 'pillar-merger',
  callers: ['pillar-api', 'operator'],
  request: z.strictObject({
    master: zMasterIdOrServices,
    minion_id: zMinionId,
    pillarenv: zPillarenvRequest,
    omit_values: z.boolean().optional(),
    changes: z.array(zUnsavedChange).max(LIMITS.previewChanges).optional(),
    collections: zPreviewCollections.optional(),
    /**
     * Replaces the current contents of these scopes. If the merge needs another scope, the call fails with
     * `unavailable` and should be retried.
     */
    past: z.array(zPastScopeContents).optional(),
    former: zPastMemberships.optional(),
    /** Merges by the rules from before the store was migrated. */
    before_migration: z.boolean().optional(),
    /** Allows leaving out every lookup secret that neither these secrets nor the minion's pillars refer to. */
    used_lookups: z.array(z.string()).optional(),
  }),
  response: zExplanation.extend({
    /** The number of secrets that were left out because of `used_lookups`, if any. */
    omitted_lookups: int().optional(),
  }),
});

/**
 * Compiles minions' pillars for a generation: merged with `auto`, and with secrets still encrypted. An item can fail
 * with unknown_master, unknown_minion, or too_large (over LIMITS.compilePillarBytes). The response is limited in size
 * and time, so `items` may cover only the first minions, but always at least one. Call again for the rest.
 */
export const mergerCompile = defineEndpoint({
  subject: buildSubject('merger', 'compile'),
  server: 'pillar-merger',
  callers: ['hook-runner'],
  request: z.strictObject({
    minions: z
      .array(z.strictObject({ master: zMasterId, minion_id: zMinionId }))
      .min(1)
      .max(LIMITS.compileMinions),
    /** Bypasses the cache and reads from the store. */
    fresh: z.boolean().optional(),
  }),
  response: z.strictObject({
    clock: int(),
    items: z.array(
      itemResultSchema(
        z.strictObject({
          pillar: zValue,
          secrets: z.array(z.string()),
          /** Only for a master that serves generations. */
          sources: zSecretSources.optional(),
          provenance: zProvenance.optional(),
        }),
      ),
    ),
  }),
  wire: mergerCompileCodec,
});

/**
 * Tells a master which minions to refresh, by adding an entry to its refresh stream. `redis_unavailable` means that
 * nothing was added. Repeating the call is harmless.
 */
export const mergerRequestMinionRefresh = defineEndpoint({
  subject: buildSubject('merger', 'refresh'),
  server: 'pillar-merger',
  callers: ['hook-runner'],
  request: z.strictObject({
    master: zMasterId,
    generation: z.string().min(1).max(64),
    minions: z.array(zMinionId).min(1).max(LIMITS.refreshMinions),
  }),
  response: z.strictObject({ entry: z.string() }),
});
