import { z } from 'zod';
import { int, zValue } from '../bus/codec.ts';
import { LIMITS } from '../limits.ts';
import { zPillarName, zTgtType } from '../names.ts';
import {
  pageSchema,
  secretField,
  secretIfMarked,
  zCursor,
  zPageQuery,
  zTime,
  zTimeInput,
  zWarnings,
} from './common.ts';
import { zForceQuery } from './effects.ts';
import { defineOperation } from './operation.ts';
import { OUTLINE_FIELDS, zPillarCreate, zPillarView } from './pillars.ts';

const MAX_TICK = Number.MAX_SAFE_INTEGER;
const zTick = int({ min: 1, max: MAX_TICK });
/** A tick in a path or a query string. */
export const zTickText = z.string().regex(/^[1-9][0-9]{0,14}$/u, 'must be a clock (a positive integer)');
/** A point in the past, given as a clock or a time. */
export const zPointInTime = z.union(
  [int({ min: 0, max: MAX_TICK }), zTimeInput],
  'must be a clock or an RFC 3339 time',
);
const zPid = z.string().min(1, 'pid is empty').max(128, 'pid is too long');

export const zVersionPathParams = z.strictObject({ pid: zPid, tick: zTickText });

/** `GET /pillars/{pid}/diff`. `to` defaults to the newest version. */
export const zDiffQuery = z.strictObject({ from: zTickText.optional(), to: zTickText.optional() });

/** A difference at one path. Additions have no `before`, and removals have no `after`. */
export const zValueChange = z.strictObject({
  /** A JSON Pointer (RFC 6901). Empty for the whole value. */
  path: z.string(),
  before: zValue.optional(),
  after: zValue.optional(),
});
export type ValueChange = z.infer<typeof zValueChange>;

/** `GET /pillars/{pid}/versions`: oldest first; secrets masked. */
export const zPillarVersion = z.strictObject({
  op: z.enum(['create', 'update', 'delete', 'move', 'restore']),
  tgt_type: zTgtType,
  tgt_id: z.string(),
  pillarenv: z.string(),
  name: z.string(),
  value: secretField(zValue, secretIfMarked),
  is_secret: z.boolean(),
  ...OUTLINE_FIELDS,
  /** Whether the value was permanently removed. It is then shown as null. */
  purged: z.boolean(),
  by: z.string(),
  at: zTime,
  clock: int(),
  /** Returned only by `GET /pillars/{pid}/versions` and its subpaths. */
  reason: z.string().optional(),
  /** If an emergency wrote this version: the ID of the proposal that records it. Returned in the same places. */
  emergency: z.string().optional(),
});
export const zPillarVersions = pageSchema(zPillarVersion);

const zVersionMeta = zPillarVersion.omit({ value: true, outline: true });

export const zPillarDiff = z.strictObject({
  pid: z.string(),
  from: zVersionMeta,
  to: zVersionMeta,
  /** Whether the value changed or, for a secret, was encrypted again. Null if a value was purged. */
  value_changed: z.boolean().nullable(),
  /**
   * Empty for a whole secret. If either version has `hidden`, the outlines are compared, and a changed ID means that
   * the secret changed.
   */
  changes: z.array(zValueChange),
  /** Whether some changes were omitted. */
  changes_more: z.boolean(),
  /** Set if the pillar changed its place only because its minion was renamed or moved to another master. */
  moved_with_minion: z.literal(true).optional(),
});

/** `POST /pillars/{pid}/restore`. Restores that version's value at the pillar's current target. */
export const zPillarRestore = z.strictObject({ tick: zTick });

/** `POST /pillars/{pid}/replace`: the new value of a secret. */
export const zPillarReplace = z.strictObject({ value: secretField(zValue) });

const OTHER_VALUES_HELP =
  'For a lookup secret: the pids of its values for other environments in the same scope. They follow in the same change.';
const zOtherValues = z
  .array(zPid)
  .max(LIMITS.batchPillars - 1, `more than ${LIMITS.batchPillars - 1} pillars`)
  .optional();

export const zPillarRename = z.strictObject({ name: zPillarName, other_values: zOtherValues });

/**
 * `POST /pillars/{pid}/move`. The target is specified as in `POST /pillars`. Tasks and templates are excluded, because
 * their pillars are validated together against a schema.
 */
export const zPillarMove = zPillarCreate
  .pick({ tgt_id: true, minion_id: true, master: true, collection_id: true, env: true })
  .extend({
    tgt_type: z.enum(
      ['root', 'collection', 'minion'],
      'must be "root", "collection" or "minion"; pillars cannot be moved to tasks or templates, which are checked against a schema',
    ),
    other_values: zOtherValues,
  });

/** `POST /scopes/restore`. Unless `dry_run` is set, If-Match must contain the ETag of a preview. */
export const zScopeRestore = z.strictObject({
  pillarenv: z
    .string()
    .min(1, 'pillarenv is empty')
    .refine((text) => Buffer.byteLength(text) <= 1024, 'pillarenv is longer than 1024 bytes'),
  at: zPointInTime,
  dry_run: z.boolean('must be true or false').optional(),
  pids: z
    .array(zPid)
    .min(1, 'must list at least one pillar')
    .max(LIMITS.batchPillars, `more than ${LIMITS.batchPillars} pillars`)
    .optional(),
  /** The maximum number of changes in one part. */
  limit: int({ min: 1, max: LIMITS.batchPillars }).optional(),
  /** Continues after the previous part. `at` must then be the value returned for the first part. */
  cursor: zCursor.optional(),
});

export const SCOPE_RESTORE_CONFLICT_REASONS = ['moved', 'purged', 'trimmed', 'secrecy', 'sealed'] as const;

export const zScopeRestored = z.strictObject({
  pillarenv: z.string(),
  /** The clock whose state is restored. */
  at: int(),
  /** The clock of the preview, or of the restore itself. */
  clock: int(),
  dry_run: z.boolean(),
  /** All parts of a preview have the same ETag. Restoring a part returns the ETag to use for the next part. */
  etag: z.string(),
  create: z.array(z.strictObject({ pid: z.string(), name: z.string(), version: int() })),
  update: z.array(z.strictObject({ pid: z.string(), name: z.string(), version: int(), now: int() })),
  delete: z.array(z.strictObject({ pid: z.string(), name: z.string(), now: int() })),
  unchanged: int(),
  /** Any conflict blocks the whole restore. Use `pids` to exclude the conflicting pillars. */
  conflicts: z.array(
    z.strictObject({ pid: z.string(), name: z.string(), reason: z.enum(SCOPE_RESTORE_CONFLICT_REASONS) }),
  ),
  /** In the first part of a dry run: the error that the same restore would be refused with. */
  refusal: z.string().optional(),
  warnings: zWarnings,
  /** The cursor for the next part, if there is one. A part can be empty. */
  next_cursor: zCursor.nullable(),
});

export const zRetention = z.strictObject({
  keep_versions: int().nullable(),
  keep_days: int().nullable(),
  /** The interval between runs. If it is 0, retention runs only on request. */
  run_ms: int(),
});

/** `POST /history/retention`. Runs retention now, until the request's time limit. */
export const zRetentionRun = z.strictObject({
  removed: int(),
  /** If false, the next run continues the work. */
  finished: z.boolean(),
  /** Set if old versions may have been kept, because the date is in doubt. */
  paused: z.boolean().optional(),
  warnings: zWarnings,
});

export const HISTORY_OPERATIONS = [
  defineOperation('POST /pillars/:pid/replace', {
    summary: 'Replaces the value of a secret',
    permission: 'pillar:write',
    scope: 'target',
    team: 'own',
    reviewable: true,
    query: zForceQuery,
    body: zPillarReplace,
    answer: zPillarView,
    ifMatch: '/pillars/:pid',
    example: { params: { pid: '$key' }, body: { value: 'n3w' } },
  }),
  defineOperation('POST /pillars/:pid/rename', {
    summary: 'Renames a pillar. Renaming a secret also requires `secret:reveal`',
    permission: 'pillar:write',
    scope: 'target',
    team: 'own',
    reviewable: true,
    query: zForceQuery,
    body: zPillarRename,
    fields: { other_values: OTHER_VALUES_HELP },
    answer: zPillarView,
    ifMatch: '/pillars/:pid',
    example: { params: { pid: '$key' }, body: { name: 'db_password' } },
  }),
  defineOperation('POST /pillars/:pid/move', {
    summary: 'Moves a pillar to another target. Moving a secret also requires `secret:reveal`',
    permission: 'pillar:write',
    scope: 'target',
    team: 'own',
    reviewable: true,
    query: zForceQuery,
    body: zPillarMove,
    fields: { other_values: OTHER_VALUES_HELP },
    answer: zPillarView,
    ifMatch: '/pillars/:pid',
    example: {
      after: ['POST /collections'],
      params: { pid: '$key' },
      body: { tgt_type: 'collection', collection_id: 'db' },
    },
  }),
  defineOperation('GET /pillars/:pid/versions', {
    summary: 'Lists the versions of a pillar, oldest first. Purged values are null',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    query: zPageQuery.extend({
      order: z.enum(['oldest', 'newest'], 'must be "oldest" or "newest"').optional(),
    }),
    answer: zPillarVersions,
    fields: { order: '`newest`: list the newest version first.' },
    example: { params: { pid: '$motd' }, query: { limit: '10' } },
  }),
  defineOperation('GET /pillars/:pid/versions/:tick', {
    summary: 'Shows one version of a pillar, even a deleted pillar',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    params: zVersionPathParams,
    answer: zPillarVersion,
    example: { params: { pid: '$key', tick: '$key_clock' } },
  }),
  defineOperation('GET /pillars/:pid/diff', {
    summary: 'Compares two versions. For a secret, it shows only whether the encrypted value changed',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    query: zDiffQuery,
    answer: zPillarDiff,
    fields: {
      to: 'Clock of the newer version. Default: the newest one.',
      from: 'Clock of the older version. Default: the version before `to`, or `to` if there is none.',
    },
    example: { params: { pid: '$key' }, query: { from: '$key_clock' } },
  }),
  defineOperation('POST /pillars/:pid/restore', {
    summary: "Restores an earlier version's value as a new version. This also restores a deleted pillar",
    permission: 'pillar:write',
    scope: 'target',
    team: 'own',
    reviewable: true,
    query: zForceQuery,
    body: zPillarRestore,
    ifMatch: '/pillars/:pid',
    conditions: {
      'If-Match': "The pillar's ETag. Required unless the pillar is deleted.",
      'If-None-Match': '`*`. Required if the pillar is deleted.',
    },
    answer: zPillarView.extend({ warnings: zWarnings }),
    fields: { tick: 'Clock of the version to restore.' },
    example: { params: { pid: '$key' }, body: { tick: '$key_clock' } },
  }),
  defineOperation('POST /scopes/restore', {
    summary:
      'Restores a whole scope to an earlier state. A dry run shows the changes, says in `refusal` why they would be refused, and returns the ETag that the restore requires',
    permission: 'pillar:write',
    scope: 'estate',
    team: 'never',
    reviewable: true,
    query: zForceQuery,
    body: zScopeRestore,
    conditions: { 'If-Match': 'The ETag of the dry run. Required without `dry_run`.' },
    answer: zScopeRestored,
    fields: {
      pids: 'Only these pillars.',
      pillarenv: 'The scope, as shown in the `pillarenv` of its pillars, or `collection:ID`.',
      limit: 'Maximum number of changes in one transaction.',
    },
    example: { body: { pillarenv: 'base', at: '2026-01-31T12:00:00.000Z', dry_run: true } },
  }),
  defineOperation('POST /pillars/:pid/purge-history', {
    summary: "Permanently removes the values of a pillar's past versions",
    permission: 'pillar:purge-history',
    scope: 'estate',
    team: 'never',
    example: { params: { pid: '$motd' } },
  }),
  defineOperation('POST /pillars/:pid/purge', {
    summary: 'Permanently removes a pillar and all its history',
    ifMatch: '/pillars/:pid',
    conditions: { 'If-Match': "The pillar's ETag. Required unless the pillar is deleted." },
    permission: 'pillar:purge-history',
    scope: 'estate',
    team: 'never',
    reviewable: true,
    query: zForceQuery,
    example: {
      after: ['POST /pillars/:pid/move', 'POST /pillars/:pid/reveal'],
      params: { pid: '$key' },
    },
  }),
  defineOperation('GET /history/deleted', {
    summary: 'Lists deleted pillars with their last values. An empty page may still have a `next_cursor`',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    audited: { verb: 'list', resource: 'pillars' },
    query: zPageQuery.extend({ name: zPillarName.optional() }),
    answer: pageSchema(zPillarVersion.extend({ pid: z.string() })),
    fields: { name: 'Only pillars with this name.' },
    example: { query: { name: 'motd' } },
  }),
  defineOperation('GET /history/retention', {
    summary: 'Shows how much of the history is kept',
    permission: 'estate:read',
    scope: 'estate',
    team: 'never',
    answer: zRetention,
  }),
  defineOperation('POST /history/retention', {
    summary: 'Removes old versions now',
    permission: 'pillar:purge-history',
    scope: 'estate',
    team: 'never',
    query: z.strictObject({ trust_date: z.enum(['true', 'false'], 'must be true or false').optional() }),
    answer: zRetentionRun,
    fields: {
      trust_date: "With `true`, this run goes by the server's date even after a jump or a long stop.",
    },
  }),
] as const;
