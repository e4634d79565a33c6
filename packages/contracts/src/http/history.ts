import { z } from 'zod';
import { int, zValue } from '../codec.ts';
import { LIMITS } from '../limits.ts';
import { zPillarName, zTgtType } from '../names.ts';
import { pageOf, secretField, secretIfMarked, zCursor, zPageQuery, zTime, zTimeAsked } from './common.ts';
import { zForceQuery } from './effects.ts';
import { operation } from './operation.ts';
import { OUTLINE_FIELDS, zPillarCreate, zPillarView } from './pillars.ts';

const MAX_TICK = Number.MAX_SAFE_INTEGER;
const zTick = int({ min: 1, max: MAX_TICK });
/** A tick in a path or a query string. */
export const zTickText = z.string().regex(/^[1-9][0-9]{0,14}$/u, 'must be a clock: digits, from 1');
/** A moment of the past: a clock, or a time. */
export const zPast = z.union(
  [int({ min: 0, max: MAX_TICK }), zTimeAsked],
  'must be a clock or an RFC 3339 time',
);
const zPid = z.string().min(1, 'pid is empty').max(128, 'pid is too long');

/** Path of `GET /pillars/{pid}/versions/{tick}`. */
export const zVersionPath = z.strictObject({ pid: zPid, tick: zTickText });

/** `GET /pillars/{pid}/diff`; without `to` the newest version. */
export const zDiffQuery = z.strictObject({ from: zTickText.optional(), to: zTickText.optional() });

/** What differs at one place; without `before` it was added, without `after` removed. */
export const zChange = z.strictObject({
  /** JSON Pointer (RFC 6901); empty: the whole value. */
  path: z.string(),
  before: zValue.optional(),
  after: zValue.optional(),
});
export type Change = z.infer<typeof zChange>;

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
  /** Its value is gone for good, and shown as null. */
  purged: z.boolean(),
  by: z.string(),
  at: zTime,
  clock: int(),
  /** Only in `GET /pillars/{pid}/versions`, and below it. */
  reason: z.string().optional(),
});
export const zPillarVersions = pageOf(zPillarVersion);

const zVersionMeta = zPillarVersion.omit({ value: true, outline: true });

export const zPillarDiff = z.strictObject({
  pid: z.string(),
  from: zVersionMeta,
  to: zVersionMeta,
  /** Whether the value changed. For a secret: whether it was sealed anew. Null: unknown, because a value was purged. */
  value_changed: z.boolean().nullable(),
  /** Never of a whole secret. If a version has `hidden`, they compare outlines: another id is another secret. */
  changes: z.array(zChange),
  /** There are more than are shown. */
  changes_more: z.boolean(),
});

/** `POST /pillars/{pid}/restore`: the value of that version, where the pillar stands now. */
export const zPillarRestore = z.strictObject({ tick: zTick });

/** `POST /pillars/{pid}/replace`: the new value of a secret. */
export const zPillarReplace = z.strictObject({ value: secretField(zValue) });

/** `POST /pillars/{pid}/rename` */
export const zPillarRename = z.strictObject({ name: zPillarName });

/**
 * `POST /pillars/{pid}/move`. The target is as in `POST /pillars`, except for tasks and templates, whose pillars a
 * schema checks as a whole.
 */
export const zPillarMove = zPillarCreate
  .pick({ tgt_id: true, minion_id: true, master: true, collection_id: true, env: true })
  .extend({
    tgt_type: z.enum(
      ['root', 'collection', 'minion'],
      'must be "root", "collection" or "minion"; pillars of tasks and templates are checked against a schema and do not move there',
    ),
  });

/** `POST /scopes/restore`. Without `dry_run` it needs the ETag of a preview as If-Match. */
export const zScopeRestore = z.strictObject({
  pillarenv: z
    .string()
    .min(1, 'pillarenv is empty')
    .refine((s) => Buffer.byteLength(s) <= 1024, 'pillarenv is longer than 1024 bytes'),
  at: zPast,
  dry_run: z.boolean('must be true or false').optional(),
  pids: z
    .array(zPid)
    .min(1, 'names no pillar')
    .max(LIMITS.batchPillars, `more than ${LIMITS.batchPillars} pillars`)
    .optional(),
  /** Changes of one part. */
  limit: int({ min: 1, max: LIMITS.batchPillars }).optional(),
  /** Goes on where a part ended; `at` is the one of the first part then. */
  cursor: zCursor.optional(),
});

export const SCOPE_CONFLICTS = ['moved', 'purged', 'trimmed', 'secrecy', 'sealed'] as const;

export const zScopeRestored = z.strictObject({
  pillarenv: z.string(),
  /** The clock whose state is restored. */
  at: int(),
  /** The clock of the preview, or of the restore itself. */
  clock: int(),
  dry_run: z.boolean(),
  /** All parts of a preview have the same ETag. A restored part gives the ETag for the next part. */
  etag: z.string(),
  create: z.array(z.strictObject({ pid: z.string(), name: z.string(), version: int() })),
  update: z.array(z.strictObject({ pid: z.string(), name: z.string(), version: int(), now: int() })),
  delete: z.array(z.strictObject({ pid: z.string(), name: z.string(), now: int() })),
  unchanged: int(),
  /** While there are any, nothing is restored; `pids` can leave them out. */
  conflicts: z.array(z.strictObject({ pid: z.string(), name: z.string(), reason: z.enum(SCOPE_CONFLICTS) })),
  /** More is left: the next part. A part can be empty. */
  next_cursor: zCursor.nullable(),
});

/** `GET /history/retention` */
export const zRetention = z.strictObject({
  keep_versions: int().nullable(),
  keep_days: int().nullable(),
  /** Milliseconds between two runs; 0: only when asked. */
  run_ms: int(),
});

/** `POST /history/retention`: one run now, for as long as a request may take. */
export const zRetentionRun = z.strictObject({
  removed: int(),
  /** False: it goes on with the next run. */
  finished: z.boolean(),
});

export const HISTORY_OPERATIONS = [
  operation('POST /pillars/:pid/replace', {
    summary: 'Replaces the value of a secret',
    permission: 'pillar:write',
    scope: 'target',
    reviewable: true,
    query: zForceQuery,
    body: zPillarReplace,
    answer: zPillarView,
    ifMatch: '/pillars/:pid',
    example: { params: { pid: '$key' }, body: { value: 'n3w' } },
  }),
  operation('POST /pillars/:pid/rename', {
    summary: 'Renames a pillar. A secret needs `secret:reveal` too',
    permission: 'pillar:write',
    scope: 'target',
    reviewable: true,
    query: zForceQuery,
    body: zPillarRename,
    answer: zPillarView,
    ifMatch: '/pillars/:pid',
    example: { params: { pid: '$key' }, body: { name: 'db_password' } },
  }),
  operation('POST /pillars/:pid/move', {
    summary: 'Moves a pillar to another target. A secret needs `secret:reveal` too',
    permission: 'pillar:write',
    scope: 'target',
    reviewable: true,
    query: zForceQuery,
    body: zPillarMove,
    answer: zPillarView,
    ifMatch: '/pillars/:pid',
    example: {
      after: ['POST /collections'],
      params: { pid: '$key' },
      body: { tgt_type: 'collection', collection_id: 'db' },
    },
  }),
  operation('GET /pillars/:pid/versions', {
    summary: 'Lists the versions of a pillar, the oldest first. Removed values are null',
    permission: 'estate:read',
    scope: 'target',
    query: zPageQuery.extend({
      order: z.enum(['oldest', 'newest'], 'must be "oldest" or "newest"').optional(),
    }),
    answer: zPillarVersions,
    fields: { order: '`newest`: the newest version first.' },
    example: { params: { pid: '$motd' }, query: { limit: '10' } },
  }),
  operation('GET /pillars/:pid/versions/:tick', {
    summary: 'Shows one version of a pillar, also of a deleted one',
    permission: 'estate:read',
    scope: 'target',
    params: zVersionPath,
    answer: zPillarVersion,
    example: { params: { pid: '$key', tick: '$key_clock' } },
  }),
  operation('GET /pillars/:pid/diff', {
    summary:
      'Shows what differs between two versions. For a secret, it shows only whether the encrypted value changed',
    permission: 'estate:read',
    scope: 'target',
    query: zDiffQuery,
    answer: zPillarDiff,
    fields: {
      to: 'Clock of the newer version. Default: the newest one.',
      from: 'Clock of the older version. Default: the version before `to`, or `to` if there is none.',
    },
    example: { params: { pid: '$key' }, query: { from: '$key_clock' } },
  }),
  operation('POST /pillars/:pid/restore', {
    summary: 'Restores the value of an earlier version, as a new one. It also restores a deleted pillar',
    permission: 'pillar:write',
    scope: 'target',
    reviewable: true,
    query: zForceQuery,
    body: zPillarRestore,
    ifMatch: '/pillars/:pid',
    conditions: {
      'If-Match': 'The ETag that was read. Required unless the pillar is deleted.',
      'If-None-Match': '`*`. Required if the pillar is deleted.',
    },
    answer: zPillarView,
    fields: { tick: 'Clock of the version to restore.' },
    example: { params: { pid: '$key' }, body: { tick: '$key_clock' } },
  }),
  operation('POST /scopes/restore', {
    summary:
      'Restores a whole scope as it was. A dry run shows the changes and gives the ETag that the restore needs',
    permission: 'pillar:write',
    scope: 'estate',
    reviewable: true,
    query: zForceQuery,
    body: zScopeRestore,
    conditions: { 'If-Match': 'The ETag of the dry run. Required without `dry_run`.' },
    answer: zScopeRestored,
    fields: {
      pids: 'Only these pillars.',
      pillarenv: 'The scope, as pillars show it.',
      limit: 'Maximum number of changes in one transaction.',
    },
    example: { body: { pillarenv: 'base', at: '2026-01-31T12:00:00.000Z', dry_run: true } },
  }),
  operation('POST /pillars/:pid/purge-history', {
    summary: "Removes the values of a pillar's past versions for good",
    permission: 'pillar:purge-history',
    scope: 'estate',
    example: { params: { pid: '$motd' } },
  }),
  operation('POST /pillars/:pid/purge', {
    summary: 'Removes a pillar with all its history for good',
    ifMatch: '/pillars/:pid',
    conditions: { 'If-Match': 'The ETag that was read. Required unless the pillar is deleted.' },
    permission: 'pillar:purge-history',
    scope: 'estate',
    reviewable: true,
    query: zForceQuery,
    example: {
      after: ['POST /pillars/:pid/move', 'POST /pillars/:pid/reveal'],
      params: { pid: '$key' },
    },
  }),
  operation('GET /history/deleted', {
    summary: 'Lists deleted pillars with their last values. An empty page may still have a `next_cursor`',
    permission: 'estate:read',
    scope: 'target',
    audited: { verb: 'list', resource: 'pillars' },
    query: zPageQuery.extend({ name: zPillarName.optional() }),
    answer: pageOf(zPillarVersion.extend({ pid: z.string() })),
    fields: { name: 'Only pillars with this name.' },
    example: { query: { name: 'motd' } },
  }),
  operation('GET /history/retention', {
    summary: 'Shows how much of the history is kept',
    permission: 'estate:read',
    scope: 'estate',
    answer: zRetention,
  }),
  operation('POST /history/retention', {
    summary: 'Removes old versions now',
    permission: 'pillar:purge-history',
    scope: 'estate',
    answer: zRetentionRun,
  }),
] as const;
