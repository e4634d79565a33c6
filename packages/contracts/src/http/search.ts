import { z } from 'zod';
import {
  TGT_TYPES,
  zMasterIdOrServices,
  zMinionId,
  zPillarName,
  zPlainEnv,
  zTgtType,
  zUserSub,
} from '../names.ts';
import {
  pageSchema,
  secretField,
  zCursor,
  zPageLimit,
  zPageLimitText,
  zPageQuery,
  zTimeInput,
} from './common.ts';
import { zLookupAudience } from './effects.ts';
import { defineOperation } from './operation.ts';
import { zPillarPage } from './pillars.ts';

const zSearchText = z.string().min(1, 'is empty').max(1024, 'is longer than 1024 characters');

/** `POST /pillars/search`. Searches all targets and scopes, and an omitted field matches everything. */
export const zPillarSearch = z.strictObject({
  tgt_type: z.enum(TGT_TYPES, `must be one of ${TGT_TYPES.join(', ')}`).optional(),
  /** Environments, as shown in a pillar's `pillarenv`. */
  scopes: z.array(z.string().min(1).max(1024)).min(1, 'is empty').max(100, 'more than 100 scopes').optional(),
  name: secretField(zPillarName).optional(),
  name_prefix: secretField(zSearchText).optional(),
  name_contains: secretField(zSearchText).optional(),
  /**
   * A substring of a plain value's canonical JSON (no whitespace, sorted keys, double-quoted strings). It is treated as
   * secret because a user may be searching for a leaked one.
   */
  value: secretField(zSearchText).optional(),
  created_by: zUserSub.optional(),
  updated_by: zUserSub.optional(),
  /** Filters by the time of the last change. `since` is inclusive, and `until` is exclusive. */
  since: zTimeInput.optional(),
  until: zTimeInput.optional(),
  limit: zPageLimit.optional(),
  cursor: zCursor.optional(),
});
export type PillarSearchBody = z.infer<typeof zPillarSearch>;

/** `POST /pillars/list`: root and minion pillars only, as in Salt.Box. */
export const zPillarListRequest = z.strictObject({
  tgt_type: z
    .enum(
      ['minion', 'root'],
      'must be "minion" or "root"; use GET /collections/{id} to list the pillars of a collection',
    )
    .optional(),
  name: zPillarName.optional(),
  env: zPlainEnv.optional(),
  minion_id: zMinionId.optional(),
  master: zMasterIdOrServices.optional(),
  limit: zPageLimit.optional(),
  cursor: zCursor.optional(),
});
export type PillarListRequest = z.infer<typeof zPillarListRequest>;

/** `GET /pillars/{pid}/reach`. Minions are sorted by master and ID. */
export const zReachedMinionPage = pageSchema(
  z.strictObject({
    master: z.string(),
    minion_id: z.string(),
    /** The collection through which the minion gets the pillar, or null if it gets it directly. */
    collection: z.string().nullable(),
    /** For a lookup secret: whether the minion uses this value. It is `assumed` while the record of its lookups is incomplete. */
    use: z.enum(['known', 'assumed', 'none']).optional(),
  }),
).extend({
  /** For a lookup secret, on the first page: a summary of all pages. */
  lookup: zLookupAudience.optional(),
});

/**
 * `GET /pillars/for-target`. Selects exactly one environment: `pillarenv` if given, and otherwise
 * `{tgt_type}:{tgt_id};user:{user_sub}`, or `{tgt_type}:{tgt_id}` without a user.
 */
export const zPillarsForTargetQuery = z.strictObject({
  tgt_type: zTgtType,
  tgt_id: z.string().min(1, 'tgt_id is empty').max(512, 'tgt_id is too long'),
  user_sub: zUserSub.optional(),
  pillarenv: z
    .string()
    .min(1, 'pillarenv is empty')
    .max(1024, 'pillarenv is too long')
    .refine((text) => !text.includes(','), 'pillarenv names more than one environment')
    .optional(),
  limit: zPageLimitText.optional(),
  cursor: zCursor.optional(),
});

export const SEARCH_OPERATIONS = [
  defineOperation('POST /pillars/list', {
    summary: 'Lists root and minion pillars',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    audited: { verb: 'list', subresource: null },
    floor: false,
    body: zPillarListRequest,
    answer: zPillarPage,
    fields: {
      tgt_type: 'Only pillars with this type of target.',
      name: 'Only pillars with this name.',
      minion_id: 'Only pillars of this minion.',
    },
    example: { body: { tgt_type: 'root', name: 'motd', limit: 10 } },
  }),
  defineOperation('GET /pillars/for-target', {
    summary: "Lists a target's pillars in one environment",
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    audited: { verb: 'list' },
    query: zPillarsForTargetQuery,
    answer: zPillarPage,
    fields: {
      user_sub: "The user in the environment's name, for collections and saved defaults.",
      tgt_id: 'ID of the target, or `root` for the pillars that apply to all minions.',
      pillarenv: 'The full name of the environment, as an alternative to `user_sub`.',
    },
    example: { query: { tgt_type: 'task', tgt_id: '$task' } },
  }),
  defineOperation('GET /pillars/:pid/reach', {
    summary:
      'Lists the minions that a pillar applies to. For a lookup secret, these are the minions whose lookups can get this value',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    query: zPageQuery,
    answer: zReachedMinionPage,
    example: { params: { pid: '$task_pillar' }, query: { limit: '100' } },
  }),
  defineOperation('POST /pillars/search', {
    summary:
      'Searches the pillars of all scopes by name, value, user and time. A short or empty page can still have a `next_cursor`',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    audited: { verb: 'list' },
    floor: false,
    body: zPillarSearch,
    answer: zPillarPage,
    fields: {
      updated_by: 'Only pillars last changed by this user.',
      scopes: 'Only pillars in these environments.',
      name_prefix: 'Only pillars whose names have this prefix.',
      name_contains: 'Only pillars whose names contain this string, ignoring ASCII case.',
      tgt_type: 'Only pillars with this type of target.',
      name: 'Only pillars with this name.',
      value:
        'Only plain pillars whose value contains this string when written as compact JSON with sorted keys.',
      created_by: 'Only pillars created by this user.',
    },
    example: { body: { name_prefix: 'mo', value: 'good', limit: 10 } },
  }),
] as const;
