import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { MINION_STATES } from '../health/minion-states.ts';
import { LIMITS } from '../limits.ts';
import { zCollectionId, zMasterId, zMasterIdOrServices, zMinionId } from '../names.ts';
import { pageSchema, zCursor, zPageLimitText, zPageQuery, zTime, zWarnings } from './common.ts';
import { zForceQuery } from './effects.ts';
import { defineOperation, UPSERT_PRECONDITION_HEADER_DOCS } from './operation.ts';

/** `PUT /masters/{master}/minions/{id}`. Lists the direct memberships in merge order, so later ones win. */
export const zMinionPut = z.strictObject({
  collections: z
    .array(zCollectionId)
    .max(LIMITS.collectionsPerMinion, `more than ${LIMITS.collectionsPerMinion} collections`)
    .refine((ids) => new Set(ids).size === ids.length, 'a collection is listed twice'),
});

export const zMinionView = z.strictObject({
  master: z.string(),
  id: z.string(),
  /** The explicit memberships, in merge order. */
  collections: z.array(z.string()),
  /** The memberships that come from rules, if any. They are merged before the explicit ones. */
  rule_collections: z.array(z.string()).optional(),
  registered_by: z.string(),
  clock: int(),
  etag: z.string(),
});

/** Whether a minion has its current pillar. */
const zMinionStatus = z.strictObject({
  state: z.enum(MINION_STATES),
  last_request_at: zTime.optional(),
  last_pillarenv: z.string().optional(),
  last_served_at: zTime.optional(),
  /** Why the last request failed. */
  error: z.strictObject({ code: z.string(), message: z.string() }).optional(),
  /** The generation that changed the minion's pillar after it was last served. */
  lacks_generation: z.string().optional(),
  /** The generation in which its latest policies were vetoed, did not compile or timed out. */
  rejected_by_generation: z.string().optional(),
  /** The time of its last request or, if none is known after an hour, when Colonnade began to wait for one. */
  unseen_since: zTime.optional(),
  /** Set once every host of its master that listed its Salt key has reported that the key is no longer accepted. */
  key_gone_since: zTime.optional(),
  /** Set if no host that still reports has its Salt key, but it isn't gone. It may be retired, or use salt-ssh. */
  key_unlisted: z.boolean().optional(),
  /** When a host of its master last reported a different Salt key for it. */
  key_changed_at: zTime.optional(),
  /** Set while nothing is heard from its master, in which case the other fields may be out of date. */
  master_silent_since: zTime.optional(),
});
export type MinionStatus = z.infer<typeof zMinionStatus>;

/** The status is not part of the record, so it changes without a new `etag`. */
const zMinionWithStatus = zMinionView.extend(zMinionStatus.partial().shape);
export const zMinionPage = pageSchema(zMinionWithStatus);

const STATE_PATTERN = `(?:${MINION_STATES.join('|')})`;
const STATE_DESCRIPTION = `Only minions in one of these states, separated by commas: ${MINION_STATES.map((state) => `\`${state}\``).join(', ')}. A short or empty page can still have a \`next_cursor\`.`;

const FILTER_DESCRIPTIONS = {
  state: STATE_DESCRIPTION,
  gone: '`true` for only the minions whose Salt key is gone, or `false` to leave them out.',
  gone_s: 'Only minions whose Salt key has been gone for at least this many seconds.',
  rekeyed: '`true` for only the minions whose Salt key has changed, or `false` to leave them out.',
  unseen_s: 'Only minions that have made no request for at least this many seconds.',
};

const zSecondsText = z.string().regex(/^[0-9]{1,10}$/u, 'must be a whole number of seconds');

export const zMinionQuery = z.strictObject({
  collection: zCollectionId.optional(),
  state: z
    .string()
    .regex(
      new RegExp(`^${STATE_PATTERN}(?:,${STATE_PATTERN})*$`, 'u'),
      `must be one or more of ${MINION_STATES.join(', ')}, separated by commas`,
    )
    .optional(),
  gone: z.enum(['true', 'false']).optional(),
  rekeyed: z.enum(['true', 'false']).optional(),
  gone_s: zSecondsText.optional(),
  unseen_s: zSecondsText.optional(),
  limit: zPageLimitText.optional(),
  cursor: zCursor.optional(),
});

const zAllMinionsQuery = z.strictObject({
  search: z
    .string()
    .max(512, 'is longer than 512 characters')
    .refine((text) => !/\p{Cc}/u.test(text), 'contains a control character')
    .optional(),
  master: zMasterId.optional(),
  ...zMinionQuery.shape,
});

export const zMinionPathParams = z.strictObject({ master: zMasterId, id: zMinionId });

export const zMinionMove = z
  .strictObject({ master: zMasterId.optional(), id: zMinionId.optional() })
  .refine(({ master, id }) => master !== undefined || id !== undefined, {
    path: ['master'],
    message: 'specify a new master, a new id, or both',
  });

/** A minion's memberships from a given clock onward. */
const zMinionVersion = z.strictObject({
  clock: int(),
  /**
   * `known` marks the oldest retained state. `gap` means that changes before this state are missing from the history.
   */
  op: z.enum(['known', 'update', 'delete', 'gap']),
  collections: z.array(z.string()),
  rule_collections: z.array(z.string()),
  /** Null unless `op` is `update` or `delete`. */
  by: z.string().nullable(),
  at: zTime.nullable(),
  reason: z.string().optional(),
});
export type MinionVersion = z.infer<typeof zMinionVersion>;

export const MINION_OPERATIONS = [
  defineOperation('PUT /masters/:master/minions/:id', {
    summary: 'Registers a minion, or sets its collections',
    permission: 'minion:write',
    scope: 'target',
    team: 'own',
    reviewable: true,
    query: zForceQuery,
    params: zMinionPathParams,
    body: zMinionPut,
    answer: zMinionView.extend({ warnings: zWarnings }),
    status: 201,
    otherStatus: 200,
    fields: { collections: "The minion's collections, in merge order. Later ones win." },
    ifMatch: '/masters/:master/minions/:id',
    conditions: UPSERT_PRECONDITION_HEADER_DOCS,
    example: {
      params: { master: 'salt-west', id: 'web-1.example' },
      ifNoneMatch: true,
      body: { collections: ['web'] },
    },
    moreExamples: [
      { params: { master: 'salt-north', id: 'db-1.example' }, ifNoneMatch: true, body: { collections: [] } },
    ],
  }),
  defineOperation('GET /minions', {
    summary: 'Lists the minions of all masters, sorted by master and ID',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    query: zAllMinionsQuery,
    answer: zMinionPage,
    fields: {
      search: 'Only minions whose ID contains this string, ignoring ASCII case.',
      master: 'Only minions of this master.',
      ...FILTER_DESCRIPTIONS,
    },
    example: { query: { search: 'web' } },
  }),
  defineOperation('GET /masters/:master/minions', {
    summary: 'Lists the minions of a master',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    query: zMinionQuery,
    answer: zMinionPage,
    fields: FILTER_DESCRIPTIONS,
    example: { params: { master: 'salt-west' }, query: { collection: 'web' } },
  }),
  defineOperation('GET /masters/:master/minions/:id', {
    summary: 'Shows one minion, and whether it has its current pillar',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    answer: zMinionWithStatus.extend({ warnings: zWarnings }),
    example: { params: { master: 'salt-west', id: 'web-1.example' } },
  }),
  defineOperation('GET /masters/:master/minions/:id/history', {
    summary: "Lists a minion's membership history, oldest first, even if the minion was deleted",
    permission: 'estate:read',
    scope: 'estate',
    team: 'own',
    params: zMinionPathParams.extend({ master: zMasterIdOrServices }),
    query: zPageQuery,
    answer: pageSchema(zMinionVersion),
    example: { params: { master: 'salt-west', id: 'web-1.example' } },
  }),
  defineOperation('DELETE /masters/:master/minions/:id', {
    summary: 'Deletes a minion that has no pillars, unless a `node-pre-deletion` hook vetoes it',
    permission: 'minion:write',
    scope: 'target',
    team: 'own',
    reviewable: true,
    query: zMinionQuery.pick({ unseen_s: true, gone_s: true }),
    fields: {
      unseen_s:
        'Respond with 409 unless the minion has made no request for this many seconds, and its master is not silent. This is checked again after the hooks, and when a proposal is applied.',
      gone_s: 'Like `unseen_s`, but its Salt key must have been gone for this many seconds.',
    },
    ifMatch: '/masters/:master/minions/:id',
    example: {
      params: { master: 'salt-west', id: 'web-1.example' },
    },
  }),
  defineOperation('POST /masters/:master/minions/:id/move', {
    summary:
      'Moves a minion and its pillars to another master or ID. Also requires `pillar:write`, and `secret:reveal` for secrets',
    permission: 'minion:write',
    scope: 'target',
    team: 'own',
    reviewable: true,
    params: zMinionPathParams,
    query: zForceQuery,
    body: zMinionMove,
    answer: zMinionView,
    fields: {
      master: 'The new master.',
      id: 'The new ID. Hooks and subscribers see the old ID deleted and the new one registered or updated.',
    },
    ifMatch: '/masters/:master/minions/:id',
    example: {
      params: { master: 'salt-north', id: 'db-1.example' },
      body: { master: 'salt-south' },
    },
  }),
] as const;
