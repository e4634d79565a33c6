// The values that the web team tries in each input field. The first names a record that it owns. The rest name records
// that it only uses, or that are foreign, deleted, reused or missing. `$NAME` stands for the generated ID of a record,
// and `#` for a unique suffix, so that a request isn't refused just because an earlier one took the name.
import type { Operation } from '@colonnade/contracts';
import { GUESS, HIDDEN, inCollection, inEnv, onMinion, SERVICE_TYPES, toTaskMinions } from './estate.ts';

/** The fields to add to a request, for each value that it should try. */
export type FieldValues = readonly Readonly<Record<string, unknown>>[];

const COLLECTIONS = [
  'web-app',
  'web',
  'web-prod',
  'cache',
  'monitoring',
  'linux',
  'db',
  'db-gone',
  'm1.secrets',
  'nowhere',
];
const MINIONS = ['web-1', 'web-2', 'web-shared', 'web-reused', 'web-new', 'db-1', 'db-new'];
const ENVS = ['base', 'prod', 'stage'];
const TASKS = ['$web-task', '$db-task', '$mixed-task'];
const FILLED_SCOPES = [
  'web',
  'web-1',
  'web-deleted',
  'base',
  'prod',
  'stage',
  'linux',
  'monitoring',
  'db',
  'db-1',
  'cache',
  'db-gone',
  'web-reused',
];
const PILLARS = [
  ...FILLED_SCOPES.flatMap((scope) => [`$${scope}`, `$${scope}-secret`]),
  '$generated',
  '$db-reference',
  '$lookup',
  '$template',
];
const NAMES = ['workers-#', 'port', 'db/password', 'shared/password', 'web/old'];
const PILLARENVS = [
  ...ENVS,
  ...COLLECTIONS.map((id) => `collection:${id}`),
  ...MINIONS.map((id) => `minion_id:${id};master:m1`),
  ...TASKS.map((id) => `task:${id}`),
];
const TARGETS = [
  ...COLLECTIONS.map(inCollection),
  ...MINIONS.map(onMinion),
  ...ENVS.map(inEnv),
  ...TASKS.map((tgt_id) => ({ tgt_type: 'task', tgt_id })),
];
const OUTLINES = [
  { port: 1 },
  ...['port', 'db/password'].map((name) => ({ '!ref': name })),
  ...['web/password', 'db/password', 'shared/password'].map((name) => ({ '!secret-ref': name })),
];
const MEMBERSHIPS = [[], ...COLLECTIONS.map((id) => [id])];
const PATTERNS = [
  ['pillar.*', 'minion.*', 'collection.*', 'task.*', 'proposal.*'],
  ['web-shop:*'],
  ['db-sync:*'],
  ['*:*'],
];
const SCOPES = [
  { collections: ['web'] },
  { collections: ['db'] },
  { tgt_types: ['minion'] },
  { name_prefixes: ['db/'] },
];
const TIMES = ['2020-01-01T00:00:00.000Z'];

/** The times at which a host received the values of an ID's earlier owner. */
const PAST_MERGES = [
  { at: '$cache.tick' },
  { at: '$web-reused.tick', minion_id: 'web-reused' },
  { at: '$web-1.tick' },
];

const VALUES: Readonly<Record<string, readonly unknown[]>> = {
  'collections/:id': ['web-bare', ...COLLECTIONS],
  'masters/:id': ['m1', 'm2'],
  'minions/:id': MINIONS,
  // Random writes can give each of the others a pillar, which blocks its deletion.
  'DELETE /masters/:master/minions/:id minions/:id': ['web-retired', ...MINIONS],
  'DELETE /masters/:master/minions/:id/inventory minions/:id': ['web-pending', ...MINIONS],
  'proposals/:id': ['$web-proposal', '$db-proposal', '$emergency'],
  'POST /proposals/:id/close proposals/:id': ['$web-spare-proposal', '$db-proposal'],
  'protections/:id': ['web', 'db', 'nowhere'],
  'repositories/:id': ['web', 'db', 'nowhere'],
  'schemas/:id': [...COLLECTIONS.map((id) => `collection:${id}:port`), 'root:port'],
  'services/:id': ['web-shop', 'db-sync', 'web-absent', 'db-absent'],
  // A task's random ID can contain "db".
  'GET /tasks search': ['web', 'deploy'],
  'POST /minions/preview minions': [
    ...MEMBERSHIPS.map((collections) => [{ master: 'm1', minion_id: 'web-1', collections }]),
    ...MINIONS.filter((id) => id !== 'web-1').map((id) =>
      ['web-1', id].map((minion_id) => ({ master: 'm1', minion_id, collections: ['web-app'] })),
    ),
  ],
  'POST /pillars/list tgt_type': ['root', 'minion'],
  'GET /services/:id/dead-letters services/:id': ['web-listener', 'db-sync'],
  'GET /services/:id/subscription services/:id': ['web-listener', 'db-sync'],
  'POST /collections id': ['web-child-#', 'db-gone', 'db', 'monitoring'],
  'POST /services id': ['web-cart-#', 'db-cart', 'db-sync'],
  'POST /masters/:master/minions/:id/move minions/:id': ['web-movable', 'web-shared', 'db-1'],
  'POST /masters/:master/minions/:id/move id': ['web-moved', 'db-moved', 'db-1'],
  'GET /pillars/for-target tgt_id': [...COLLECTIONS, ...MINIONS, ...TASKS, 'root'],
  changes: [
    ...TARGETS.map((target) => [{ op: 'set', ...target, name: 'port', value: GUESS }]),
    ...OUTLINES.map((outline) => [{ op: 'set', ...inCollection('web-app'), name: 'probe', outline }]),
  ],
  'POST /services/:id/dead-letters/discard type': ['web-shop:note', 'db-sync:note'],
  'POST /services/:id/dead-letters/replay type': ['web-shop:note', 'db-sync:note'],
  check: ['true'],
  collection: COLLECTIONS,
  collections: MEMBERSHIPS,
  env: ENVS,
  erase: ['true'],
  events: PATTERNS,
  expired: ['false'],
  force: ['true'],
  from_defaults: [[], ['version']],
  inherited: ['true'],
  limit: [1],
  // Only one of the estates has the second secret.
  lookup: ['db/password', `${HIDDEN}-first`],
  lookups: ['all'],
  master: ['m1', 'm2'],
  match: ['web-shop:*', 'db-sync:*', '*:*', 'pillar.*'],
  minion: ['m1/web-1', 'm1/db-1'],
  minion_id: MINIONS,
  minions: [toTaskMinions('web-spare'), toTaskMinions('db-1'), toTaskMinions('web-spare', 'db-1')],
  moved: COLLECTIONS.flatMap((id) => [
    { collection_id: id, parent_id: 'web' },
    { collection_id: 'web', parent_id: id },
  ]),
  name: NAMES,
  name_contains: ['P', 'db/'],
  name_prefix: ['p', 'db/', 'colonnade_secret/'],
  other_values: [['$db-secret'], ['$lookup']],
  outline: OUTLINES,
  parent_id: COLLECTIONS,
  pid: PILLARS,
  pillarenv: PILLARENVS,
  pillars: [[{ name: 'version', value: GUESS }]],
  proposal: ['$web-proposal', '$db-proposal'],
  propose: ['true'],
  repository: ['web', 'db'],
  schema: [{ type: ['string', 'object'] }, { const: GUESS }, { not: { const: GUESS } }],
  scope: SCOPES,
  scopes: PILLARENVS.map((pillarenv) => [pillarenv]),
  search: ['web', 'db'],
  sid: ['$web-shop-enrollment', '$db-sync-enrollment'],
  since: TIMES,
  subscription: [
    ...PATTERNS.map((events) => ({ events })),
    ...SCOPES.map((scope) => ({ events: ['pillar.*'], scope })),
  ],
  task_id: TASKS,
  tgt_type: ['collection', 'minion', 'root', 'task', 'task_tpl'],
  tpl_id: ['deploy'],
  types: [SERVICE_TYPES],
  unmerge: ['true'],
  value: ['changed', GUESS],
};

/** These fields name a pillar's target together. */
export const TARGET_FIELDS = [
  'tgt_type',
  'tgt_id',
  'collection_id',
  'minion_id',
  'master',
  'env',
  'pillarenv',
];

/** The fields that name no record, or that the request's builder fills in. They keep the example's value, if any. */
const NEUTRAL_FIELDS = new Set(
  `algorithm audience confirm created_by cursor digest drop_previous emergency except expires_in_s field file from
  gone gone_s hidden identity is_secret layers number once order owner rekeyed required retrying safeguards
  save_as_defaults seen state tick to unseen_s until up_to updated_by user_sub values webhook with_rules`.split(
    /\s+/u,
  ),
);

/**
 * Returns the values to try in a field, which for a path parameter is named like `minions/:id`.
 * @throws Error if nobody has classified the field
 */
export function listFieldValues(
  operation: Operation,
  field: string,
  siblings: readonly string[],
): FieldValues {
  const name = field.replace(/^.*:/u, '');
  if (siblings.includes('collection_id') && TARGET_FIELDS.includes(name))
    return name === 'tgt_type' ? TARGETS : [];
  if (name === 'at') return PAST_MERGES;
  const values = VALUES[`${operation.name} ${field}`] ?? VALUES[field] ?? VALUES[name];
  if (values !== undefined) return values.map((value) => ({ [name]: value }));
  if (NEUTRAL_FIELDS.has(name)) return [];
  throw new Error(`${operation.name}: say what a team should try in "${field}", or list it as neutral`);
}

/** Whether a field inside another one is neutral, or appears in the values of its parent. */
export function isNestedFieldClassified(name: string, parentValues: FieldValues): boolean {
  return (
    NEUTRAL_FIELDS.has(name) ||
    TARGET_FIELDS.includes(name) ||
    JSON.stringify(parentValues).includes(`"${name}":`)
  );
}
