import { z } from 'zod';
import { int, zValue } from '../codec.ts';
import { LIMITS } from '../limits.ts';
import { zCollectionId, zMasterId, zMinionId, zOwnEnv, zPillarName } from '../names.ts';
import { zCollectionName, zCollectionRule } from './collections.ts';
import { zEffects, zMisfit } from './effects.ts';
import { BULK_MEDIA_TYPES } from './import.ts';
import { operation } from './operation.ts';
import { zRepositoryId } from './repositories.ts';
import { zSchemaDemands } from './schemas.ts';

/** The scope of one file. `base` is the environment of that name. */
export const zFileScope = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('env'), id: zOwnEnv }),
  z.strictObject({ kind: z.literal('collection'), id: zCollectionId }),
  z.strictObject({ kind: z.literal('minion'), master: zMasterId, id: zMinionId }),
]);
export type FileScope = z.output<typeof zFileScope>;

/** A scope as people read it. No two scopes have the same name. */
export function nameScope(scope: FileScope): string {
  if (scope.kind === 'minion') return `minion ${scope.master}/${scope.id}`;
  return scope.kind === 'env' && scope.id === 'base' ? 'base' : `${scope.kind} ${scope.id}`;
}

const zCommit = z.string().regex(/^(?:[0-9a-f]{40}|[0-9a-f]{64})$/u, 'must be the full id of a commit');

/** Deletions that one apply may make, unless the files say otherwise. */
export const DEFAULT_MAX_DELETIONS = 20;

/** The first record of a pull, and of a plan. */
export const zFilesHead = z.strictObject({
  kind: z.literal('head'),
  /** How many records follow. A stream that was cut must not look like one with deletions. */
  records: int({ max: LIMITS.importRecords }),
  /** The clock at which the files were pulled. */
  seen: int(),
  /** Only in a pull: the clock that the request named would hold up a plan. */
  drifted: z.boolean().optional(),
  /** Left out: the files are compared with the whole estate, and cannot be applied. */
  repository: zRepositoryId.optional(),
  /** The commit that holds the files. An apply needs it. */
  commit: zCommit.optional(),
  /** The commit that the repository has applied last. Left out: none yet. */
  after: zCommit.optional(),
  max_deletions: int().optional(),
  /** The paths of generated values that may be dropped, or made anew. */
  drop_generated: z.array(z.string()).optional(),
});
export type FilesHead = z.output<typeof zFilesHead>;

/** What files say. Unlike in an import, what a record leaves out does not exist. */
export const zFileRecord = z.discriminatedUnion(
  'kind',
  [
    zFilesHead,
    z.strictObject({
      kind: z.literal('collection'),
      id: zCollectionId,
      name: zCollectionName,
      parent: zCollectionId.optional(),
      rule: zCollectionRule.optional(),
    }),
    z.strictObject({
      kind: z.literal('minion'),
      master: zMasterId,
      id: zMinionId,
      collections: z.array(zCollectionId).max(LIMITS.collectionsPerMinion),
    }),
    z.strictObject({
      kind: z.literal('pillar'),
      scope: zFileScope,
      name: zPillarName,
      /** Its file form: an outline without the state of generated values, and with `!secret` for stored secrets. */
      form: zValue,
      hidden: z.boolean(),
    }),
    zSchemaDemands.extend({ kind: z.literal('schema'), scope: zFileScope, name: zPillarName }),
  ],
  'must be head, collection, minion, pillar or schema',
);
export type FileRecord = Exclude<z.output<typeof zFileRecord>, FilesHead>;

export const PLAN_PROBLEMS = [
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
  /** The path in a pillar, or the field of another record. Empty: all of it. */
  path: z.string(),
  before: zValue.optional(),
  after: zValue.optional(),
  /** A secret stands here before or after the change. */
  secret: z.boolean(),
});
export type ChangeRow = z.output<typeof zChangeRow>;

/** What the files would change, or have changed. */
export const zPlan = z.strictObject({
  /** For a plan, the clock of the estate that was compared. For an apply, the clock after it. */
  clock: int(),
  /** Names these changes, the state that they meet, and their effects. Other writes and new minions do not change it. */
  digest: z.string(),
  /** Pillars, schemas, collections, and minions whose memberships change. */
  counts: z.strictObject({ created: int(), updated: int(), deleted: int() }),
  /** Deletions and secrets come first. Values are file forms, so they hold no secret. */
  changes: z.array(zChangeRow),
  /** How many changes were left out. */
  changes_more: int(),
  /** The first hundred reasons why the files cannot be applied. `line` is that of the record in the request. */
  problems: z.array(
    z.strictObject({ code: z.enum(PLAN_PROBLEMS), line: int().optional(), detail: z.string() }),
  ),
  problems_more: int(),
  notes: z.array(z.string()),
  /** The protections that hold these changes, with the approvals that each needs. Left out: none. */
  protections: z
    .array(z.strictObject({ id: z.string(), approvals: int(), via: z.string().optional() }))
    .optional(),
  /** Left out if a record is not valid. */
  effects: zEffects.optional(),
  /** With `check=true`: what breaks the schemas of these scopes already now. */
  misfits: z.array(zMisfit).optional(),
});
export type Plan = z.output<typeof zPlan>;

export const zDigest = z.string().regex(/^[0-9a-f]{64}$/u, 'is not the digest of a plan');

const accepts = [BULK_MEDIA_TYPES.json];
const NEEDS = 'for the whole estate, or the trust of the repository';

export const ESTATE_FILE_OPERATIONS = [
  operation('GET /estate-files', {
    summary: `Gives the records for the files of a repository, without secrets. Needs \`estate:read\` ${NEEDS}`,
    permission: 'self:read',
    scope: 'none',
    audited: { resource: 'pillars', subresource: 'pull' },
    floor: true,
    query: z.strictObject({
      repository: zRepositoryId.optional(),
      seen: z
        .string()
        .regex(/^\d{1,15}$/u, 'must be a clock')
        .optional(),
    }),
    answers: accepts,
    fields: {
      repository: 'Only the scopes of this repository. Default: all scopes.',
      seen: 'The clock of the last pull.',
    },
    example: {},
  }),
  operation('POST /estate-files/plan', {
    summary: `Says what the records of files would change, also for the minions. Needs \`estate:read\` ${NEEDS}`,
    permission: 'self:read',
    scope: 'none',
    floor: false,
    audited: { verb: 'get', resource: 'pillars', subresource: 'plan' },
    query: z.strictObject({ check: z.enum(['true', 'false'], 'must be true or false').optional() }),
    fields: { check: 'Also look for what breaks a schema already now. Default: `false`.' },
    accepts,
    answer: zPlan,
    example: { text: { type: BULK_MEDIA_TYPES.json, body: '{"kind":"head","records":0,"seen":0}\n' } },
  }),
  operation('POST /estate-files/apply', {
    summary: `Makes the scopes of a repository equal to its files, all or nothing. Needs \`pillar:write\` ${NEEDS}`,
    permission: 'self:read',
    scope: 'none',
    reviewable: true,
    audited: { resource: 'pillars', subresource: 'apply' },
    query: z.strictObject({ confirm: zDigest.optional() }),
    accepts,
    answer: zPlan,
    fields: { confirm: 'The `digest` of a plan. The apply is refused (412) if its own plan differs.' },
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
