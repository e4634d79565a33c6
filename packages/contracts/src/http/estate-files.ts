import { z } from 'zod';
import { int, zValue } from '../bus/codec.ts';
import { LIMITS } from '../limits.ts';
import { zCollectionId, zMasterIdOrServices, zMinionId, zPillarName } from '../names.ts';
import { zMovedEntries } from '../pillars/moved.ts';
import { zCollectionName, zCollectionRule } from './collections.ts';
import { zEffects, zForceQuery, zPlanOutcome, zSchemaViolationRow } from './effects.ts';
import { zFileScope } from './file-scope.ts';
import { BULK_MEDIA_TYPES } from './import.ts';
import { defineOperation } from './operation.ts';
import { zRepositoryId } from './repositories.ts';
import { zSchemaRequirements } from './schemas.ts';

const zCommit = z.string().regex(/^(?:[0-9a-f]{40}|[0-9a-f]{64})$/u, 'must be a full commit ID');

/** The maximum number of deletions in one apply, unless the files set another limit. */
export const DEFAULT_MAX_DELETIONS = 20;

/** The first record of a pull, and of a plan. */
export const zFilesHeader = z.strictObject({
  kind: z.literal('head'),
  /** The number of records that follow, so that a truncated stream is not mistaken for deletions. */
  records: int({ max: LIMITS.importRecords }),
  /** The clock at which the files were pulled. */
  seen: int(),
  /** Set only in a pull. Whether drift would block a plan based on the requested clock. */
  drifted: z.boolean().optional(),
  /** If omitted, the files are compared with the whole estate and cannot be applied. */
  repository: zRepositoryId.optional(),
  /** The commit that contains the files. Required for an apply. */
  commit: zCommit.optional(),
  /** The last commit applied from this repository, if any. */
  after: zCommit.optional(),
  max_deletions: int().optional(),
  /** The paths of generated values that may be dropped or regenerated. */
  drop_generated: z.array(z.string()).optional(),
  /** If present, a new plain value that looks like a secret is refused, unless one of these globs covers its path. */
  not_secret: z.array(z.string()).optional(),
  /** Renamed or moved collections, pillars and secret fields. */
  moved: zMovedEntries.optional(),
});
export type FilesHeader = z.output<typeof zFilesHeader>;

/** A record from the estate's files. Unlike in an import, anything that a record omits is treated as nonexistent. */
export const zEstateFileRecord = z.discriminatedUnion(
  'kind',
  [
    zFilesHeader,
    z.strictObject({
      kind: z.literal('collection'),
      id: zCollectionId,
      name: zCollectionName,
      parent: zCollectionId.optional(),
      rule: zCollectionRule.optional(),
    }),
    z.strictObject({
      kind: z.literal('minion'),
      master: zMasterIdOrServices,
      id: zMinionId,
      collections: z.array(zCollectionId).max(LIMITS.collectionsPerMinion),
    }),
    z.strictObject({
      kind: z.literal('pillar'),
      scope: zFileScope,
      name: zPillarName,
      /**
       * The pillar as it is written in a file: an outline that omits the state of generated values and shows stored
       * secrets as `!secret`.
       */
      form: zValue,
      hidden: z.boolean(),
    }),
    zSchemaRequirements.extend({ kind: z.literal('schema'), scope: zFileScope, name: zPillarName }),
  ],
  'must be "head", "collection", "minion", "pillar" or "schema"',
);
export type EstateFileRecord = Exclude<z.output<typeof zEstateFileRecord>, FilesHeader>;

export const PLAN_PROBLEM_KINDS = [
  'invalid',
  'forbidden',
  'stale',
  'drift',
  'deletions',
  'generated',
  'broken',
  'schema',
] as const;

/** One difference in a record. */
export const zChangeRow = z.strictObject({
  op: z.enum(['create', 'update', 'delete']),
  /** `pillar`, `collection`, `minion`, and so on. */
  kind: z.string(),
  /** Such as `base`, `env NAME`, `collection ID` or `minion MASTER/ID`. */
  scope: z.string(),
  /** The path within a pillar, or the field of another record. Empty for the whole record. */
  path: z.string(),
  before: zValue.optional(),
  after: zValue.optional(),
  /** Whether this path holds a secret before or after the change. */
  secret: z.boolean(),
});
export type ChangeRow = z.output<typeof zChangeRow>;

/** The source of a moved or renamed pillar. `scope` and `path` identify its row in `changes`. */
export const zPlannedMove = zChangeRow.pick({ scope: true, path: true }).extend({
  moved_from: z.strictObject({ scope: z.string(), name: z.string() }),
});
export type PlannedMove = z.output<typeof zPlannedMove>;

/** The changes that the files would make, or have made. */
export const zPlan = z.strictObject({
  /** For a plan, the clock of the estate that was compared. For an apply, the clock after it. */
  clock: int(),
  /**
   * Identifies these changes, the state that they apply to, and their effects. Unrelated writes and new minions do not
   * change it.
   */
  digest: z.string(),
  /** Pillars, schemas, collections, and minions whose memberships change. */
  counts: z.strictObject({ created: int(), updated: int(), deleted: int() }),
  /** Deletions and secrets come first. Values appear as they do in the files, so they contain no secrets. */
  changes: z.array(zChangeRow),
  /** The number of changes omitted from `changes`. */
  changes_more: int(),
  /** The moves in `changes`, if any. */
  moves: z.array(zPlannedMove).optional(),
  /** The first 100 reasons why the files cannot be applied. `line` is the record's line in the request. */
  problems: z.array(
    z.strictObject({ code: z.enum(PLAN_PROBLEM_KINDS), line: int().optional(), detail: z.string() }),
  ),
  problems_more: int(),
  notes: z.array(z.string()),
  /**
   * The first 100 hidden pillars that the files lack and an apply keeps, lookup secrets first. Minions can still get
   * them, so the files match the estate only if this is omitted.
   */
  kept: z.array(z.strictObject({ scope: z.string(), name: z.string() })).optional(),
  /** The number of pillars omitted from `kept`, if any. */
  kept_more: int().optional(),
  /** The protections that apply to these changes, if any, with the number of approvals that each requires. */
  protections: z
    .array(z.strictObject({ id: z.string(), approvals: int(), via: z.string().optional() }))
    .optional(),
  /** Omitted if any record is invalid. */
  effects: zEffects.optional(),
  /** The minions that the changes reach, but whose pillars the caller's team may not read. `effects` leaves them out. */
  withheld: int().optional(),
  outcome: zPlanOutcome.optional(),
  /** With `check=true`: the existing schema violations in these scopes. */
  misfits: z.array(zSchemaViolationRow).optional(),
});
export type Plan = z.output<typeof zPlan>;

export const zPlanDigest = z.string().regex(/^[0-9a-f]{64}$/u, 'is not the digest of a plan');

const accepts = [BULK_MEDIA_TYPES.json];
const FORCE_DESCRIPTION =
  'Allow minions to lose a secret that they look up. Broken references are still refused. Default: `false`.';
const ACCESS_NOTE =
  "for the whole estate or in the repository's team, or a CI job that the repository trusts";

export const ESTATE_FILE_OPERATIONS = [
  defineOperation('GET /estate-files', {
    summary: `Returns the records for a repository's files, without secrets. Requires \`estate:read\` ${ACCESS_NOTE}`,
    permission: 'self:read',
    scope: 'none',
    team: 'own',
    audited: { resource: 'pillars', subresource: 'pull' },
    floor: true,
    query: z.strictObject({
      repository: zRepositoryId.optional(),
      seen: z
        .string()
        .regex(/^\d{1,15}$/u, 'must be a clock')
        .optional(),
      inherited: z.enum(['true', 'false'], 'must be true or false').optional(),
    }),
    answers: accepts,
    fields: {
      repository: 'Only the scopes of this repository. Default: all scopes.',
      seen: 'The clock of the last pull.',
      inherited:
        "For a team's repository, return what its files inherit instead: the other scopes that the team may read, the rules, and each minion's collections that the team may not read. Default: `false`.",
    },
    example: {},
  }),
  defineOperation('POST /estate-files/plan', {
    summary: `Shows what the files' records would change, including the effects on minions. Requires \`estate:read\` ${ACCESS_NOTE}`,
    permission: 'self:read',
    scope: 'none',
    team: 'own',
    floor: false,
    audited: { verb: 'get', resource: 'pillars', subresource: 'plan' },
    query: zForceQuery.extend({ check: z.enum(['true', 'false'], 'must be true or false').optional() }),
    fields: { check: 'Also report existing schema violations. Default: `false`.', force: FORCE_DESCRIPTION },
    accepts,
    answer: zPlan,
    example: { text: { type: BULK_MEDIA_TYPES.json, body: '{"kind":"head","records":0,"seen":0}\n' } },
  }),
  defineOperation('POST /estate-files/apply', {
    summary: `Atomically updates a repository's scopes to match its files. Requires \`pillar:write\` ${ACCESS_NOTE}`,
    permission: 'self:read',
    scope: 'none',
    team: 'own',
    reviewable: true,
    audited: { resource: 'pillars', subresource: 'apply' },
    query: zForceQuery.extend({ confirm: zPlanDigest.optional() }),
    accepts,
    answer: zPlan,
    fields: {
      confirm: 'The `digest` of a plan. The apply fails with 412 if the plan has changed.',
      force: FORCE_DESCRIPTION,
    },
    example: {
      text: {
        type: BULK_MEDIA_TYPES.json,
        body: `{"kind":"head","records":0,"seen":0,"repository":"main","commit":"${'5d41402a'.repeat(5)}"}\n`,
      },
      after: ['POST /repositories'],
      refused: 412,
    },
  }),
] as const;
