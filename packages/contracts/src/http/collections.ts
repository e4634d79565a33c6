import { z } from 'zod';
import { int, zValue } from '../bus/codec.ts';
import { documentedAs, type JsonSchema, schemaRef, toJsonSchema } from '../json-schema.ts';
import { LIMITS } from '../limits.ts';
import { zCollectionId, zUserSub } from '../names.ts';
import { type CollectionRule, listRuleConditions, RULE_COMPARISONS } from '../pillars/rules.ts';
import { pageSchema, zPageQuery, zWarnings } from './common.ts';
import { zForceQuery } from './effects.ts';
import { defineOperation } from './operation.ts';

/** A collection's display name. Unlike the ID, it has no effect on behavior. */
export const zCollectionName = z
  .string()
  .min(1, 'collection name is empty')
  .refine((text) => text.isWellFormed(), 'collection name contains a lone surrogate')
  .refine(
    (text) => Buffer.byteLength(text) <= LIMITS.nameBytes,
    `collection name is longer than ${LIMITS.nameBytes} bytes`,
  )
  .refine(
    (text) => !/[\u0000-\u001f\u007f-\u009f\u2028\u2029]/u.test(text),
    'collection name contains a control character',
  );

/**
 * `POST /collections`. A child inherits its parent's owner. A top-level collection belongs to the caller, unless an
 * admin names another owner.
 */
export const zCollectionCreate = z.strictObject({
  id: zCollectionId.optional(),
  name: zCollectionName,
  parent_id: zCollectionId.nullable().optional(),
  owner: zUserSub.optional(),
});
export type CollectionCreate = z.infer<typeof zCollectionCreate>;

/** `PATCH /collections/{id}`: rename, move (`parent_id: null` makes it a root), or both. */
export const zCollectionPatch = z
  .strictObject({ name: zCollectionName.optional(), parent_id: zCollectionId.nullable().optional() })
  .refine(
    (patch) => patch.name !== undefined || patch.parent_id !== undefined,
    'nothing to change: specify name or parent_id',
  );

export const zCollectionView = z.strictObject({
  id: z.string(),
  name: z.string(),
  parent_id: z.string().nullable(),
  owner: z.string(),
  /** The environment of the collection's pillars. */
  pillarenv: z.string(),
  /** The membership rule. Without one, the collection has only explicitly added members. */
  rule: documentedAs(zValue, { anyOf: [schemaRef('Rule'), schemaRef('UnknownRule')] }).optional(),
  clock: int(),
  etag: z.string(),
});

/** `GET /collections/{id}`. Adds the collection's ancestors, starting at the root, and its own pillars. */
export const zCollectionDetail = zCollectionView.extend({
  ancestors: z.array(z.strictObject({ id: z.string(), name: z.string() })),
  /** Sorted by pid, and limited to LIMITS.pageRows. */
  pillars: z.array(z.strictObject({ pid: z.string(), name: z.string(), is_secret: z.boolean() })),
  /** Whether the collection has more pillars than are listed. */
  pillars_more: z.boolean(),
  /** Only with `safeguards=show`. A scoped role can't work these out, because it may not see the ancestors. */
  safeguards: z
    .strictObject({
      /** The protections that cover all of its members. */
      protections: z.array(z.string()),
      repository: z.string().nullable(),
    })
    .optional(),
});

export const zCollectionPage = pageSchema(zCollectionView);

/** The fields that a rule can test: a minion's identity and its inventory. */
export const RULE_FIELDS = [
  'minion_id',
  'master',
  'hostname',
  'os.name',
  'os.version',
  'os.service_pack',
  'os.string',
  'ips',
  'agent_type',
  'roles',
] as const;

const PROPERTY_PATTERN = /^properties(\.[^.\u0000-\u001f]{1,128}){1,8}$/u;
const zField = z
  .string()
  .refine(
    (text) => (RULE_FIELDS as readonly string[]).includes(text) || PROPERTY_PATTERN.test(text),
    `must be one of ${RULE_FIELDS.join(', ')}, or properties.<key>`,
  );

const zScalar = documentedAs(zValue, { type: ['string', 'number', 'boolean'] }).refine(
  (value) =>
    value !== null &&
    typeof value !== 'object' &&
    (typeof value !== 'string' || Buffer.byteLength(value) <= LIMITS.inventoryTextBytes),
  'must be a string, a number or a boolean',
);
const zText = z
  .string()
  .refine((text) => Buffer.byteLength(text) <= LIMITS.inventoryTextBytes, 'is too long');

const RULE_OPS = ['exists', 'absent', 'eq', 'ne', 'in', 'glob', 'like', ...RULE_COMPARISONS];

export const DOTTED_VERSION = /^\d{1,20}(?:\.\d{1,20}){0,15}$/u;
const zBound = documentedAs(zValue, { type: ['string', 'number'], pattern: DOTTED_VERSION.source }).refine(
  (value) =>
    typeof value === 'bigint' ||
    typeof value === 'number' ||
    (typeof value === 'string' && DOTTED_VERSION.test(value)),
  'must be a number, or a version of digits and dots such as "22.04"',
);

const zCondition = z.discriminatedUnion(
  'op',
  [
    z.strictObject({ field: zField, op: z.enum(['exists', 'absent']) }),
    z.strictObject({ field: zField, op: z.enum(['eq', 'ne']), value: zScalar }),
    z.strictObject({
      field: zField,
      op: z.literal('in'),
      values: z.array(zScalar).min(1).max(LIMITS.ruleConditions),
    }),
    z.strictObject({ field: zField, op: z.enum(['glob', 'like']), pattern: zText }),
    z
      .strictObject({ field: zField, op: z.enum(RULE_COMPARISONS), value: zBound })
      // YAML reads an unquoted 3.10 as 3.1.
      .refine(({ field, value }) => typeof value !== 'number' || PROPERTY_PATTERN.test(field), {
        path: ['value'],
        message: 'put a version in quotes, such as "22.04"',
      }),
  ],
  { error: ({ code }) => (code === 'invalid_union' ? `must be one of ${RULE_OPS.join(', ')}` : undefined) },
);

/** Builds the schema one level at a time, which enforces the depth limit. */
function buildRuleSchema(depth: number): z.ZodType {
  return depth === 1
    ? zCondition
    : z.union([zCondition, ...buildCombinatorSchemas(buildRuleSchema(depth - 1))]);
}

function buildCombinatorSchemas(inner: z.ZodType): z.ZodType[] {
  const subrules = z.array(inner).min(1).max(LIMITS.ruleConditions);
  return [
    z.strictObject({ all: subrules }),
    z.strictObject({ any: subrules }),
    z.strictObject({ not: inner }),
  ];
}

export const zCollectionRule = documentedAs(buildRuleSchema(LIMITS.ruleDepth), schemaRef('Rule')).refine(
  (rule) => listRuleConditions(rule as CollectionRule).length <= LIMITS.ruleConditions,
  `a rule can have at most ${LIMITS.ruleConditions} conditions`,
) as z.ZodType<CollectionRule>;

/** Describes rules for the OpenAPI document, where they are recursive so that each level has the same types. */
export function buildRuleJsonSchemas(): Record<string, JsonSchema> {
  return {
    Rule: {
      description: `A membership rule, with at most ${LIMITS.ruleDepth} levels and ${LIMITS.ruleConditions} conditions.`,
      ...toJsonSchema(z.union([...zCondition.options, ...buildCombinatorSchemas(zCollectionRule)])),
    },
    UnknownRule: { type: 'object', description: 'A membership rule in a form that a later release adds.' },
  };
}

const zMinionSample = z.strictObject({
  count: int(),
  /** The first 100 minions, as `master/id`. */
  minions: z.array(z.string()),
});

const zRulePreview = z.strictObject({
  matching: zMinionSample,
  /** Minions that match but are not members yet. */
  joining: zMinionSample,
  /** Minions that are members only through the current rule, and would no longer match. */
  leaving: zMinionSample,
  warnings: zWarnings,
});
export type RulePreview = z.infer<typeof zRulePreview>;

export const COLLECTION_OPERATIONS = [
  defineOperation('POST /collections', {
    summary: 'Creates a collection',
    permission: 'collection:write',
    scope: 'target',
    team: 'own',
    reviewable: true,
    idempotency: 'kept',
    body: zCollectionCreate,
    answer: zCollectionView,
    status: 201,
    fields: {
      owner:
        'Owner of a top-level collection. Naming anyone but the caller requires `collection:assign-owner`.',
      name: 'Display name.',
    },
    example: { body: { id: 'web', name: 'Web servers' } },
    moreExamples: [{ body: { id: 'db', name: 'Databases' } }],
  }),
  defineOperation('GET /collections', {
    summary: 'Lists collections',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    query: zPageQuery,
    answer: zCollectionPage,
    example: { query: { limit: '100' } },
  }),
  defineOperation('GET /collections/:id', {
    summary: 'Shows a collection with its ancestors and the names of its first 500 pillars',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    query: z.strictObject({ safeguards: z.enum(['show', 'omit'], 'must be "show" or "omit"').optional() }),
    answer: zCollectionDetail,
    fields: { safeguards: '`show` adds the protections and the repository that cover it. Default: `omit`.' },
    example: { params: { id: 'web' } },
  }),
  defineOperation('PATCH /collections/:id', {
    summary: 'Renames a collection, or moves it in the tree',
    permission: 'collection:write',
    scope: 'target',
    team: 'own',
    reviewable: true,
    query: zForceQuery,
    body: zCollectionPatch,
    answer: zCollectionView.extend({ warnings: zWarnings }),
    fields: { name: 'Display name. This or `parent_id` is required.' },
    ifMatch: '/collections/:id',
    example: { params: { id: 'web' }, body: { name: 'Web' } },
  }),
  defineOperation('DELETE /collections/:id', {
    summary: 'Deletes a collection that has no children, members or pillars',
    permission: 'collection:write',
    scope: 'target',
    team: 'own',
    reviewable: true,
    ifMatch: '/collections/:id',
    example: { params: { id: 'web' } },
  }),
  defineOperation('PUT /collections/:id/rule', {
    summary:
      "Sets a collection's membership rule, which adds the minions whose inventory matches. Also requires `minion:write` for the whole estate",
    permission: 'collection:write',
    scope: 'target',
    team: 'never',
    reviewable: true,
    query: zForceQuery,
    body: zCollectionRule,
    answer: zCollectionView.extend({ warnings: zWarnings }),
    ifMatch: '/collections/:id',
    example: {
      params: { id: 'web' },
      body: {
        all: [
          { field: 'os.name', op: 'in', values: ['Debian', 'Ubuntu'] },
          { field: 'hostname', op: 'glob', pattern: 'web-*' },
        ],
      },
    },
  }),
  defineOperation('POST /collections/:id/rule/preview', {
    summary:
      'Shows which minions a membership rule matches, and which would join or leave, without saving it',
    permission: 'estate:read',
    scope: 'estate',
    team: 'never',
    audited: { verb: 'get', resource: 'collections', subresource: 'rule' },
    floor: false,
    body: z.strictObject({ rule: zCollectionRule.nullable() }),
    answer: zRulePreview,
    fields: { rule: 'The rule, as in `PUT /collections/:id/rule`, or `null` for no rule.' },
    example: { params: { id: 'web' }, body: { rule: { field: 'minion_id', op: 'glob', pattern: 'web-*' } } },
  }),
  defineOperation('DELETE /collections/:id/rule', {
    summary:
      "Removes a collection's membership rule and the members that it added. Also requires `minion:write` for the whole estate",
    permission: 'collection:write',
    scope: 'target',
    team: 'never',
    reviewable: true,
    query: zForceQuery,
    answer: zCollectionView.extend({ warnings: zWarnings }),
    ifMatch: '/collections/:id',
    example: { params: { id: 'web' } },
  }),
] as const;
