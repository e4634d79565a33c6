import { z } from 'zod';
import { int, zValue } from '../bus/codec.ts';
import { LIMITS } from '../limits.ts';
import { zCollectionId, zMasterId, zMasterIdOrServices, zMinionId } from '../names.ts';
import { zMinionGenerationStatus } from '../pillars/accepted.ts';
import { MERGE_STRATEGIES } from '../pillars/merge-options.ts';
import {
  zExplainedKey,
  zExplanation,
  zPillarenvRequest,
  zPillarOrigin,
  zPreviewCollections,
} from '../pillars/merger.ts';
import { zExplainedPolicies } from '../pillars/policies.ts';
import { secretField, secretIfMarked, zTime, zTimeInput } from './common.ts';
import { zEffects, zPlanOutcome } from './effects.ts';
import { zPointInTime, zTickText } from './history.ts';
import { zMinionPut } from './minions.ts';
import { defineOperation } from './operation.ts';
import { OUTLINE_FIELDS, zPillarCreate } from './pillars.ts';

const zExplainRequest = z.strictObject({
  master: zMasterIdOrServices,
  minion_id: zMinionId,
  pillarenv: zPillarenvRequest.optional(),
  /** With `omit`, every value is null, so that a pillar of any size can be explained. */
  values: z.enum(['show', 'omit'], 'must be "show" or "omit"').optional(),
  layers: z.enum(['show', 'omit'], 'must be "show" or "omit"').optional(),
  lookups: z.enum(['used', 'all'], 'must be "used" or "all"').optional(),
  lookup: z.string().max(1024, 'is too long').optional(),
});

export const zExplainQuery = zExplainRequest.extend({
  /** Uses pillars, memberships and collections as they were at this clock or time. Tasks are always current. */
  at: z.union([zTickText, zTimeInput], 'must be a clock or an RFC 3339 time').optional(),
});

const zVersionedOrigin = zPillarOrigin.extend({
  /** Set with `at` or `layers`: the clock of the version that was in effect. */
  version: int().optional(),
  /** Set with `layers`: the author and time of that version, and its value unless it was omitted or purged. */
  by: z.string().optional(),
  at: zTime.optional(),
  reason: z.string().optional(),
  /** Set if the layer is an environment's own value of a lookup secret. */
  lookup_env: z.string().optional(),
  is_secret: z.boolean().optional(),
  value: secretField(zValue, secretIfMarked).optional(),
  ...OUTLINE_FIELDS,
});

/** A leaf field in the outline of a pillar. */
const zExplainedField = z.strictObject({
  /** The field's path below the key, in the CLI's syntax. Empty for the whole value. */
  path: z.string(),
  /** The value that the minion gets, as an outline with each secret shown as `*******`. Null if `fault` is set. */
  value: zValue,
  is_secret: z.boolean(),
  /** The environments that supply the value. */
  from: z.array(z.string()),
  /** The field's marker as written, if any. A secret field shows `!sealed`, or an empty `!secret` if it is unsaved. */
  marker: zValue.optional(),
  /** For a saved marker: the pillar that contains it, and its path in that pillar. */
  pid: z.string().optional(),
  field: z.string().optional(),
  /** For a `!generate` with `per: minion`: the pillar that holds this minion's value, once it has been generated. */
  generated_pid: z.string().optional(),
  /** The targets of a reference, and the environments that supply each. Facts have no environment. */
  refers_to: z
    .array(z.strictObject({ name: z.string(), path: z.string(), from: z.array(z.string()) }))
    .optional(),
  /** Why the field cannot be resolved. */
  fault: z.string().optional(),
});
export type ExplainedField = z.infer<typeof zExplainedField>;

/**
 * The response to `GET /explain` and `POST /explain/preview`: the merger's explanation, plus history from pillar-api.
 */
export const zExplainResponse = zExplanation.extend({
  /** For unsaved changes: why saving them would be refused, and the warnings that it would give. */
  warnings: z.array(z.string()).optional(),
  /** For a service's `collections`: the warning that names the keys that would stop reading pillars. */
  stopped_keys: z.string().optional(),
  /** With `at`: the clock at which the pillars were read. Tasks are read at `clock`. */
  at: int().optional(),
  /** Set with `at`: the gaps in the history of memberships and collections at that clock. */
  gaps: z.array(z.string()).optional(),
  /**
   * For a team: the merged scopes whose hidden pillars `keys` leaves out, and the names that the team can read but that
   * are left out too, because their values may come from those scopes.
   */
  withheld: z.strictObject({ scopes: z.array(z.string()), names: z.array(z.string()) }).optional(),
  /** Set if the minion's scopes have lookup secrets. `keys` shows the values that a file in `env` gets. */
  lookups: z
    .strictObject({
      env: z.string(),
      /** The secrets whose lookup fails in `env`. They are not in `keys`. */
      failing: z.array(z.strictObject({ name: z.string(), reason: z.string() })),
      /** The number of secrets that `keys` and `failing` leave out. */
      omitted: int().optional(),
      /** Set with `omitted`: whether the minion is known not to use them. */
      are_unused: z.boolean().optional(),
    })
    .optional(),
  /** Omitted if there are no policy rules, or if the request has `values=omit`. */
  policies: zExplainedPolicies.optional(),
  /**
   * Set for `serve: generation`, or while a change waits for hooks. `keys` always shows the current values, even if they are still
   * waiting for a generation.
   */
  generation: z
    .union([
      zMinionGenerationStatus.extend({
        /** For a team: pillars that `keys` doesn't have are waiting too, and `waiting` leaves out their names. */
        withheld: z.literal(true).optional(),
      }),
      z.strictObject({ error: z.string() }),
    ])
    .optional(),
  keys: z.array(
    zExplainedKey.extend({
      /** Set with `at`: whether the value was purged from the history. */
      purged: z.boolean().optional(),
      winner: zVersionedOrigin,
      overrode: z.array(zVersionedOrigin),
      /** How `winner` is merged with `overrode`. If absent, the winner replaces them. */
      merge: z.enum(MERGE_STRATEGIES).optional(),
      /**
       * Set with `merge`: the environments that supply each nested key. The contents of a secret are all reported under
       * the empty path.
       */
      paths: secretField(
        z.array(z.strictObject({ path: z.array(z.string()), from: z.array(z.string()) })),
      ).optional(),
      /** Whether the minion gets the key only through references. Set only if a layer has an outline. */
      hidden: z.boolean().optional(),
      /** For a lookup secret: the environments that have values of their own. */
      lookup_envs: z.array(z.string()).optional(),
      /** Set if a layer has an outline and values are not omitted. `value` is then masked. */
      fields: secretField(z.array(zExplainedField)).optional(),
    }),
  ),
});

export type ExplainResponse = z.infer<typeof zExplainResponse>;

/** An unsaved change. The target is specified as in `POST /pillars`. */
const zPreviewChange = z.strictObject({
  op: z.enum(['set', 'delete'], 'must be "set" or "delete"'),
  ...zPillarCreate.pick({
    tgt_type: true,
    tgt_id: true,
    minion_id: true,
    master: true,
    collection_id: true,
    env: true,
    name: true,
  }).shape,
  /**
   * The new value of a plain pillar. It is never recorded, because the stored pillar could be a secret even if the
   * request omits `is_secret`.
   */
  value: secretField(zValue.optional()),
  /** An alternative to `value`, as in `PUT /pillars/:pid/outline`. */
  ...OUTLINE_FIELDS,
  /** Defaults to the stored pillar's setting, or false for a new pillar. */
  is_secret: z.boolean('must be true or false').optional(),
});
export type PreviewChange = z.infer<typeof zPreviewChange>;

/** `POST /explain/preview`. The response is the same as for `GET /explain`. */
export const zExplainPreviewRequest = z.strictObject({
  ...zExplainRequest.shape,
  at: zPointInTime.optional(),
  changes: z
    .array(zPreviewChange)
    .max(LIMITS.previewChanges, `more than ${LIMITS.previewChanges} changes`)
    .optional(),
  collections: zPreviewCollections.optional(),
  with_rules: z.boolean('must be true or false').optional(),
  moved: z.strictObject({ collection_id: zCollectionId, parent_id: zCollectionId.nullable() }).optional(),
});

export const EXPLAIN_OPERATIONS = [
  defineOperation('POST /pillars/preview', {
    summary:
      'Shows which values unsaved changes would change, and for which minions, as a plan does. A team must be allowed to make them. Nothing is saved',
    permission: 'estate:read',
    scope: 'estate',
    team: 'own',
    audited: { verb: 'get', resource: 'pillars', subresource: 'preview' },
    floor: false,
    body: z.strictObject({
      // The console sends these while someone types, and a password is often typed before its tag.
      changes: secretField(
        z.array(zPreviewChange).max(LIMITS.previewChanges, `more than ${LIMITS.previewChanges} changes`),
      ),
    }),
    answer: z.strictObject({ effects: zEffects, outcome: zPlanOutcome.optional() }),
    fields: { changes: 'As in `POST /explain/preview`.' },
    example: { body: { changes: [{ op: 'set', tgt_type: 'root', name: 'motd', value: 'hello' }] } },
  }),
  defineOperation('POST /minions/preview', {
    summary: 'Checks new memberships for several minions together, as their `PUT` would. Nothing is saved',
    permission: 'estate:read',
    scope: 'estate',
    team: 'own',
    audited: { verb: 'get', resource: 'minions', subresource: 'preview' },
    floor: false,
    body: z.strictObject({
      minions: z
        .array(z.strictObject({ master: zMasterId, minion_id: zMinionId, ...zMinionPut.shape }))
        .min(1, 'is empty')
        .max(LIMITS.previewChanges, `more than ${LIMITS.previewChanges} minions`)
        .refine(
          (minions) =>
            new Set(minions.map(({ master, minion_id }) => `${master}/${minion_id}`)).size === minions.length,
          'a minion is listed twice',
        ),
    }),
    answer: z.strictObject({ warnings: z.array(z.string()) }),
    fields: {
      minions: 'Each has a `master`, a `minion_id` and its `collections`. It does not have to be registered.',
    },
    example: {
      body: { minions: [{ master: 'salt-west', minion_id: 'web-1.example', collections: ['web'] }] },
    },
  }),
  defineOperation('GET /explain', {
    summary:
      'Shows what a minion gets and which scope each value comes from. The response is limited to 4 MiB',
    permission: 'estate:read',
    scope: 'estate',
    team: 'own',
    audited: { resource: 'minions', subresource: 'explain' },
    query: zExplainQuery,
    answer: zExplainResponse,
    fields: {
      minion_id: 'The minion to explain.',
      pillarenv:
        "Comma-separated environments. Default: `auto`, which means `base` and the minion's collections. Lookup secrets get the values of the last plain environment.",
      lookups: "`all`: include the lookup secrets that the minion doesn't use, instead of counting them.",
      lookup: "A lookup secret to include even if the minion doesn't use it, such as `db/password`.",
    },
    example: { query: { master: 'salt-west', minion_id: 'web-1.example' } },
    moreExamples: [{ query: { master: 'salt-west', minion_id: 'web-1.example', at: '1' } }],
  }),
  defineOperation('POST /explain/preview', {
    summary: 'Shows what a minion would get with unsaved changes or different memberships. Nothing is saved',
    permission: 'estate:read',
    scope: 'estate',
    team: 'own',
    audited: { verb: 'get', resource: 'minions', subresource: 'explain' },
    floor: false,
    body: zExplainPreviewRequest,
    answer: zExplainResponse,
    fields: {
      changes:
        'Unsaved changes. Each has `op` (`set` or `delete`), a target and name as in `POST /pillars`, and optionally `value` or `outline`, `hidden` and `is_secret`.',
      minion_id: 'The minion to explain.',
      pillarenv: 'As in `GET /explain`.',
      lookups: 'As in `GET /explain`.',
      lookup: 'As in `GET /explain`.',
      collections: "Collections to use instead of the minion's current ones.",
      moved:
        'Previews moving `collection_id` under `parent_id` (`null` for the top level). Cannot be combined with `at`, `collections` or `with_rules`.',
      with_rules:
        'Also apply membership rules, as a `PUT` of the minion would. The minion does not have to be registered.',
    },
    example: {
      body: {
        master: 'salt-west',
        minion_id: 'web-1.example',
        collections: ['web'],
        changes: [
          { op: 'set', tgt_type: 'collection', collection_id: 'web', name: 'motd', value: 'hello' },
          { op: 'set', tgt_type: 'root', name: 'password', is_secret: true },
        ],
      },
    },
  }),
] as const;
