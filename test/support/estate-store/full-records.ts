import type { EstateStore, Mutation, RecordByTable } from '@colonnade/estate-store';
import { fromPlain } from '@colonnade/value';
import * as h from './harness.ts';

type Bookkeeping =
  'proposals' | 'proposed' | 'kept_places' | 'former' | 'notes' | 'minion_states' | 'reports' | 'secret_uses';
/** The ticks are left out, because they depend on the order of the writes. */
type TickField = 'tick' | 'createdTick' | 'ownsSince' | 'scopeTicks' | 'appliedTick';
/** A repository has either `owns` or a team. The adapter suite's tests of reviews store one with a team. */
type ExclusiveField<T> = T extends 'repositories' ? 'team' : never;
export type FullRecords = {
  [T in Exclude<keyof RecordByTable, Bookkeeping>]: Required<
    Omit<RecordByTable[T], TickField | ExclusiveField<T>>
  >;
};

const writeMetadata = { createdBy: 'ada', updatedBy: 'ada', createdAtMs: h.NOW_MS, updatedAtMs: h.NOW_MS };
const identity = { kind: 'person', issuer: 'https://id.example', subject: 'ada' } as const;
const start = { seq: 0, atMs: 0 };

/** One record of each kind with every field set, and none to its default. A new field must be added here to compile. */
export const FULL_RECORDS: FullRecords = {
  collections: {
    id: 'web',
    name: 'Web',
    parentId: 'top',
    owner: 'ada',
    rule: '{"field":"hostname","op":"exists"}',
  },
  masters: { id: 'east', envs: ['test'], tokenIds: ['jti'], onUnknownMinion: 'refuse', serve: 'generation' },
  minions: { master: 'east', id: 'web-1', collections: ['web', 'top'], byRule: ['web'], registeredBy: 'ada' },
  inventories: {
    master: 'east',
    id: 'web-1',
    facts: fromPlain({ hostname: 'web-1' }),
    receivedBy: 'ada',
    receivedAtMs: h.NOW_MS,
    accepted: true,
  },
  templates: { id: 'deploy', name: 'Deploy', schema: fromPlain({ type: 'object' }), ...writeMetadata },
  tasks: {
    id: 'deploy-1',
    templateId: 'deploy',
    state: 'failed',
    minions: [{ master: 'east', id: 'web-1' }],
    collections: ['web'],
    expiresAtMs: 4_000_000_001_000,
    endedAtMs: 4_000_000_000_000,
    delivery: `{"permit":"${'a'.repeat(64)}"}`,
    ...writeMetadata,
  },
  services: {
    id: 'shop',
    types: fromPlain([{ type: 'order.placed' }]),
    enrolmentIds: ['sid'],
    createdAtMs: 1000,
    subscription: JSON.stringify({
      id: 'sub',
      wants: { events: ['pillar.created'] },
      start: { EVENTS: start },
    }),
  },
  schemas: {
    id: 'collection:web:port',
    collectionId: 'web',
    name: 'port',
    isRequired: true,
    document: '{"type":"integer"}',
    updatedBy: 'ada',
    updatedAtMs: h.NOW_MS,
  },
  tokens: {
    id: 'token',
    hash: 'ab',
    sub: 'ada',
    roles: ['viewer'],
    scopedRoles: [{ role: 'editor', collections: ['web'] }],
    teamRoles: [{ role: 'editor', team: 'web' }],
    groups: ['web'],
    inventoriesOf: 'east',
    createdAtMs: 1,
    expiresAtMs: 3,
    lastUsedAtMs: 2,
    identity,
    madeBy: identity,
    parentId: 'parent',
    makers: '[]',
  },
  repositories: {
    id: 'main',
    owner: 'ada',
    owns: [{ kind: 'all' }],
    trusts: [{ ci: 'github', may: 'plan', allow: [] }],
    appliedCommit: 'a'.repeat(40),
    comparedTick: 1,
    hiddenPids: ['key'],
  },
  protections: {
    id: 'prod',
    collection: 'empty',
    approvers: ['ann', 'bob'],
    approverGroups: ['web'],
    approvals: 2,
    via: 'main',
    trusted: ['ci'],
    onCall: ['bob'],
    tokens: ['token'],
  },
};

/** Leaves out the protection, which would hold later changes. */
export async function writeFullRecords(store: EstateStore): Promise<void> {
  const expect = 'absent';
  const { byRule, ...minion } = FULL_RECORDS.minions;
  const { rule, ...collection } = FULL_RECORDS.collections;
  const { appliedCommit: commit, comparedTick, hiddenPids, ...repository } = FULL_RECORDS.repositories;
  const root = (id: string) => ({ id, name: id, parentId: undefined, owner: 'ada' });
  const mutations: Mutation[] = [
    { kind: 'collection.put', expect, record: root('top') },
    { kind: 'collection.put', expect, record: root('empty') },
    { kind: 'collection.put', expect, record: collection, rule },
    { kind: 'master.put', expect, record: FULL_RECORDS.masters },
    { kind: 'minion.put', expect, record: { ...minion, collections: ['top'] }, byRule },
    { kind: 'inventory.put', expect, record: FULL_RECORDS.inventories },
    { kind: 'template.put', expect, record: FULL_RECORDS.templates },
    { kind: 'task.copy', record: FULL_RECORDS.tasks },
    { kind: 'service.put', expect, record: FULL_RECORDS.services },
    h.createPillar('port', { value: 80n }),
    { kind: 'schema.put', expect, record: FULL_RECORDS.schemas },
    { kind: 'token.put', expect, record: FULL_RECORDS.tokens },
    { kind: 'repository.put', expect, record: repository },
  ];
  let tick = 0;
  for (const mutation of mutations) tick = await h.writeTick(store, mutation);
  await h.writeTick(store, {
    kind: 'repository.applied',
    id: 'main',
    expect: tick,
    commit,
    comparedTick,
    hiddenPids,
  });
}

/** Reads the fields that `FULL_RECORDS` has. Those of a missing record are undefined. */
export async function readFullRecords(store: EstateStore): Promise<FullRecords> {
  const records: { [T in keyof FullRecords]: object | undefined } = {
    collections: await store.getCollection('web'),
    masters: await store.getMaster('east'),
    minions: await store.getMinion('east', 'web-1'),
    inventories: await store.getInventory('east', 'web-1'),
    templates: await store.getTemplate('deploy'),
    tasks: await store.getTask('deploy-1'),
    services: await store.getService('shop'),
    schemas: await store.getSchema(FULL_RECORDS.schemas.id),
    tokens: (await store.listTokens()).find(({ id }) => id === 'token'),
    repositories: await store.getRepository('main'),
    protections: await store.getProtection('prod'),
  };
  const tables = Object.entries(records).map(([table, record = {}]) => {
    const names = Object.keys(FULL_RECORDS[table as keyof FullRecords]);
    return [table, Object.fromEntries(names.map((name) => [name, Reflect.get(record, name)]))];
  });
  return Object.fromEntries(tables);
}
