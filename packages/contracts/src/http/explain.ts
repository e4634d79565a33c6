import { z } from 'zod';
import { zMinionGeneration } from '../accepted.ts';
import { int, zValue } from '../codec.ts';
import { LIMITS } from '../limits.ts';
import { MERGE_STRATEGIES } from '../merge-options.ts';
import { zExplainedKey, zExplanation, zOrigin, zPillarenvRequest, zSupposedCollections } from '../merger.ts';
import { zCollectionId, zMasterId, zMinionId } from '../names.ts';
import { zExplainedPolicies } from '../policies.ts';
import { secretField, secretIfMarked, zTime, zTimeAsked } from './common.ts';
import { zPast, zTickText } from './history.ts';
import { operation } from './operation.ts';
import { OUTLINE_FIELDS, zPillarCreate } from './pillars.ts';

const zAsked = z.strictObject({
  master: zMasterId,
  minion_id: zMinionId,
  pillarenv: zPillarenvRequest.optional(),
  /** `omit`: every value is null, so that a pillar of any size can be explained. */
  values: z.enum(['show', 'omit'], 'must be "show" or "omit"').optional(),
  layers: z.enum(['show', 'omit'], 'must be "show" or "omit"').optional(),
});

/** `GET /explain` */
export const zExplainQuery = zAsked.extend({
  /** Pillars, memberships and collections as they were at a clock or a time; tasks as they are now. */
  at: z.union([zTickText, zTimeAsked], 'must be a clock or an RFC 3339 time').optional(),
});

const zOriginThen = zOrigin.extend({
  /** With `at` or `layers`: the clock of the version that stood there. */
  version: int().optional(),
  /** With `layers`: who wrote that version and when, and its value unless that is omitted or purged. */
  by: z.string().optional(),
  at: zTime.optional(),
  reason: z.string().optional(),
  is_secret: z.boolean().optional(),
  value: secretField(zValue, secretIfMarked).optional(),
  ...OUTLINE_FIELDS,
});

/** One innermost field of a key that has an outline. */
const zExplainedField = z.strictObject({
  /** Its path below the key, as commands take it. Empty: the whole value. */
  path: z.string(),
  /** What the minion gets, in the form of an outline. Each secret is `*******`. Null with `fault`. */
  value: zValue,
  is_secret: z.boolean(),
  /** The environments that give it. */
  from: z.array(z.string()),
  /** Its marker as written, if it has one. A secret field is `!sealed`, and an unsaved one an empty `!secret`. */
  marker: zValue.optional(),
  /** With `marker`, if it is saved: its pillar, and its path in that pillar. */
  pid: z.string().optional(),
  field: z.string().optional(),
  /** For a `!generate` with `per: minion`: the pillar that holds this minion's value, once it is made. */
  generated_pid: z.string().optional(),
  /** The targets of a reference, and the environments that give each. A fact has none. */
  refers_to: z
    .array(z.strictObject({ name: z.string(), path: z.string(), from: z.array(z.string()) }))
    .optional(),
  /** Why it cannot be resolved. */
  fault: z.string().optional(),
});
export type ExplainedField = z.infer<typeof zExplainedField>;

/** `GET /explain` and `POST /explain/preview`: what the merger says, and of the past what pillar-api adds. */
export const zExplained = zExplanation.extend({
  /** With `at`: the clock whose pillars these are. Tasks are those of `clock`. */
  at: int().optional(),
  /** With `at`: what the history of memberships and collections lacks for that clock. */
  gaps: z.array(z.string()).optional(),
  /** Absent without rules, and with `values=omit`. */
  policies: zExplainedPolicies.optional(),
  /** Only for a master with `serve: generation`. `keys` are the present ones, whether they wait or not. */
  generation: z.union([zMinionGeneration, z.strictObject({ error: z.string() })]).optional(),
  keys: z.array(
    zExplainedKey.extend({
      /** With `at`: the value was purged from the history. */
      purged: z.boolean().optional(),
      winner: zOriginThen,
      overrode: z.array(zOriginThen),
      /** How `winner` is merged with `overrode`. Absent: it replaces them. */
      merge: z.enum(MERGE_STRATEGIES).optional(),
      /** With `merge`: the environments that give each nested key. The empty path stands for what a secret hides. */
      paths: secretField(
        z.array(z.strictObject({ path: z.array(z.string()), from: z.array(z.string()) })),
      ).optional(),
      /** If a layer has an outline: the minion gets the key only through references. */
      hidden: z.boolean().optional(),
      /** If a layer has an outline, unless values are omitted. `value` is then masked, for earlier clients. */
      fields: secretField(z.array(zExplainedField)).optional(),
    }),
  ),
});

export type Explained = z.infer<typeof zExplained>;

/** A change that is not made: the target as in `POST /pillars`. */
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
  /** The new value of a plain pillar. Without is_secret the stored pillar decides, so the value is never recorded. */
  value: secretField(zValue.optional()),
  /** In place of `value`, as in `PUT /pillars/:pid/outline`. */
  ...OUTLINE_FIELDS,
  /** Left out: what the pillar is, else false. */
  is_secret: z.boolean('must be true or false').optional(),
});
export type PreviewChange = z.infer<typeof zPreviewChange>;

/** `POST /explain/preview`; the answer is that of `GET /explain`. */
export const zExplainPreview = z.strictObject({
  ...zAsked.shape,
  at: zPast.optional(),
  changes: z
    .array(zPreviewChange)
    .max(LIMITS.previewChanges, `more than ${LIMITS.previewChanges} changes`)
    .optional(),
  collections: zSupposedCollections.optional(),
  with_rules: z.boolean('must be true or false').optional(),
  moved: z.strictObject({ collection_id: zCollectionId, parent_id: zCollectionId.nullable() }).optional(),
});

export const EXPLAIN_OPERATIONS = [
  operation('GET /explain', {
    summary: 'Shows what a minion gets, and from which scope. An answer over 4 MiB is refused',
    permission: 'estate:read',
    scope: 'estate',
    audited: { resource: 'minions', subresource: 'explain' },
    query: zExplainQuery,
    answer: zExplained,
    fields: {
      minion_id: 'The minion to explain.',
      pillarenv:
        'Environments, separated by commas. Default: `auto`, which is `base` and the collections of the minion.',
    },
    example: { query: { master: 'salt-west', minion_id: 'web-1.example' } },
    moreExamples: [{ query: { master: 'salt-west', minion_id: 'web-1.example', at: '1' } }],
  }),
  operation('POST /explain/preview', {
    summary: 'Shows what a minion would get with unsaved changes, or other memberships. Writes nothing',
    permission: 'estate:read',
    scope: 'estate',
    audited: { verb: 'get', resource: 'minions', subresource: 'explain' },
    floor: false,
    body: zExplainPreview,
    answer: zExplained,
    fields: {
      changes:
        'Unsaved changes: `op` (`set` or `delete`), a target and a name as in `POST /pillars`, `value` or `outline`, `hidden`, `is_secret`.',
      minion_id: 'The minion to explain.',
      pillarenv: 'As in `GET /explain`.',
      collections: 'Collections of the minion, instead of its present ones.',
      moved:
        'A collection below another parent: `collection_id`, and `parent_id` (`null` for the top). Not with `at`, `collections` or `with_rules`.',
      with_rules:
        'Membership rules add their collections to `collections`, as after a `PUT` of the minion. The minion need not be registered.',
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
