import type { EstateStore, ImportChange, Mutation, PillarRecord } from '@colonnade/estate-store';
import { fromPlain, parseValue, type Value } from '@colonnade/value';

/**
 * Builds an estate with every kind of record and every kind of write. It is deterministic except for the incarnation.
 */

const AT_MS = 1_700_000_000_000;
const FAR_FUTURE_MS = 4_102_444_800_000;

type Put<K extends Mutation['kind']> = Extract<Mutation, { kind: K }>;
type Draft = Put<'pillar.create'>['record'];

const sealed = (kid: string, text = 'x'): Value => fromPlain({ $enc: { kid, v: 1n, text } });

const pillar = (pid: string, text: string, overrides: Partial<Draft> = {}): Draft => ({
  pid,
  tgtType: 'root',
  tgtId: 'root',
  pillarenv: 'base',
  name: pid,
  value: parseValue(text),
  isSecret: false,
  ...overrides,
});
const minionTarget = { tgtType: 'minion', tgtId: 'web1', pillarenv: 'minion_id:web1;master:m1' } as const;
const collectionTarget = {
  tgtType: 'collection',
  tgtId: 'web',
  pillarenv: 'collection:web;user:ada',
} as const;

const collection = (
  id: string,
  parentId?: string,
  overrides: Partial<Put<'collection.put'>> = {},
): Put<'collection.put'> => ({
  kind: 'collection.put',
  expect: 'absent',
  record: { id, name: `The ${id}`, parentId, owner: 'ada' },
  ...overrides,
});
const minion = (id: string, collections: readonly string[], expect?: 'absent'): Mutation => ({
  kind: 'minion.put',
  expect,
  record: { master: 'm1', id, collections, registeredBy: 'm1' },
});
const task = (id: string, overrides: Partial<Put<'task.create'>['record']> = {}): Mutation => {
  const record = { id, templateId: 'deploy', minions: [{ master: 'm1', id: 'web1' }], collections: ['web'] };
  return { kind: 'task.create', record: { ...record, expiresAtMs: undefined, ...overrides } };
};

const WRITES: readonly (readonly Mutation[])[] = [
  [collection('all'), collection('web', 'all', { rule: '{"os":"Debian"}' }), collection('db', 'all')],
  [
    { kind: 'master.put', expect: 'absent', record: buildMaster(['prod', 'qa']) },
    { kind: 'master.put', expect: 'absent', record: { ...buildMaster([]), id: 'm2' } },
    { kind: 'inventory.put', expect: 'absent', record: { master: 'm1', id: 'web1', facts: { $os: 'é' } } },
    {
      kind: 'inventory.put',
      expect: 'absent',
      record: { master: 'm1', id: 'new', facts: parseValue('[1.0]') },
    },
  ],
  [minion('web1', ['db', 'web'], 'absent'), minion('db1', [], 'absent'), minion('gone', [], 'absent')],
  [{ kind: 'minion.ruled', master: 'm1', id: 'web1', expect: undefined, collections: ['all'] }],
  [minion('web1', ['web']), { kind: 'minion.delete', master: 'm1', id: 'gone', expect: undefined }],
  [
    { kind: 'collection.rule', id: 'db', expect: undefined, rule: '{"role":"db"}' },
    collection('web', undefined, { expect: undefined }),
  ],
  [
    token('t1', { scopedRoles: [{ role: 'editor', collections: ['web'], name_prefixes: ['é'] }] }),
    token('t2', { roles: ['admin', 'viewer'], expiresAtMs: FAR_FUTURE_MS, lastUsedAtMs: AT_MS }),
  ],
  [{ kind: 'template.put', expect: 'absent', record: template('Deploy', '{"$ref":1.0,"type":"object"}') }],
  [{ kind: 'template.put', expect: undefined, record: template('Deploys', '{"type":"object"}') }],
  [
    task('t-1', { expiresAtMs: FAR_FUTURE_MS }),
    task('t-2', { minions: [] }),
    task('t-3', { collections: [] }),
  ],
  [{ kind: 'task.setState', id: 't-2', expectTick: undefined, state: 'running' }],
  [{ kind: 'task.setState', id: 't-2', expectTick: undefined, state: 'failed' }],
  [
    { kind: 'service.put', expect: 'absent', record: { id: 'shop', types: fromPlain([]), enrolmentIds: [] } },
    { kind: 'service.put', expect: 'absent', record: { id: 'old', types: null, enrolmentIds: ['e'] } },
  ],
  [
    {
      kind: 'service.put',
      expect: undefined,
      record: { id: 'shop', types: parseValue('[{"$id":1.0}]'), enrolmentIds: ['e1', 'e2'] },
    },
    { kind: 'service.delete', id: 'old', expect: undefined },
  ],
  [
    '1',
    '1.0',
    '-0.0',
    '9223372036854775807',
    '"\\u0000ё🦊"',
    '{"a":{"$set":2.0,"x.y":3},"b":[null,true]}',
  ].map((text, i): Mutation => ({ kind: 'pillar.create', record: pillar(`v${i}`, text) })),
  [
    { kind: 'pillar.create', record: pillar('of-minion', '"m"', minionTarget) },
    { kind: 'pillar.create', record: pillar('of-collection', '"c"', collectionTarget) },
    { kind: 'pillar.create', record: pillar('refs', '{"$id":1,"$ref":"a","a\\u0000":2}') },
    { kind: 'pillar.create', record: { ...pillar('secret', '0'), value: sealed('k1'), isSecret: true } },
    { kind: 'pillar.create', record: pillar('becomes-secret', '"plain"') },
    { kind: 'pillar.create', record: pillar('deleted', '"d"') },
    { kind: 'pillar.create', record: pillar('moved', '"here"', minionTarget) },
    { kind: 'pillar.create', record: pillar('purged', '"p"') },
    { kind: 'pillar.create', record: pillar('emptied', '"first"') },
    { kind: 'pillar.create', record: pillar('restored', '"r"') },
  ],
  [
    {
      kind: 'pillar.update',
      pid: 'v0',
      expectTick: undefined,
      value: parseValue('{"$ref":2}'),
      isSecret: false,
    },
    {
      kind: 'pillar.update',
      pid: 'refs',
      expectTick: undefined,
      value: parseValue('{"a":2}'),
      isSecret: false,
    },
    {
      kind: 'pillar.update',
      pid: 'becomes-secret',
      expectTick: undefined,
      value: sealed('k2'),
      isSecret: true,
    },
    { kind: 'pillar.update', pid: 'emptied', expectTick: undefined, value: 'second', isSecret: false },
    { kind: 'pillar.delete', pid: 'deleted', expectTick: undefined },
    { kind: 'pillar.delete', pid: 'restored', expectTick: undefined },
    { kind: 'pillar.purge', pid: 'purged', expectTick: undefined },
  ],
  [{ kind: 'pillar.purgeHistory', pid: 'emptied' }],
];

function buildMaster(envs: readonly string[]): Put<'master.put'>['record'] {
  return { id: 'm1', envs, tokenIds: ['jti'], onUnknownMinion: 'refuse' };
}

function template(name: string, schema: string): Put<'template.put'>['record'] {
  return { id: 'deploy', name, schema: parseValue(schema) };
}

function token(id: string, overrides: Partial<Put<'token.put'>['record']>): Mutation {
  const record = { id, hash: 'ab'.repeat(32), sub: 'ada', roles: ['viewer'] as const, createdAtMs: AT_MS };
  const unset = { scopedRoles: [], expiresAtMs: undefined, lastUsedAtMs: undefined };
  return { kind: 'token.put', expect: 'absent', record: { ...record, ...unset, ...overrides } };
}

export async function seedEstate(store: EstateStore): Promise<void> {
  let atMs = AT_MS;
  const write = async (mutations: readonly Mutation[], overrides = {}) => {
    atMs += 1000;
    const events = [{ type: 'changed', subject: 's', data: parseValue('{"at":1,"f":1.0}') }];
    return await store.write({ mutations, events, by: `user-${atMs % 3}`, atMs, ...overrides });
  };
  for (const mutations of WRITES) await write(mutations);
  const { tick = 0 } = (await store.getPillar('moved')) as PillarRecord;
  const place = { ...collectionTarget, name: 'elsewhere' };
  await write([{ kind: 'pillar.move', pid: 'moved', expectTick: tick, place, value: 'there' }]);
  const deletedTick = (await store.getVersion('restored'))?.tick ?? 0;
  const record = pillar('restored', '"again"', { ...minionTarget, name: 'restored' });
  await write([{ kind: 'pillar.restore', expectTick: deletedTick, record }]);
  const response = parseValue('{"f":1.0,"i":1}');
  const idempotency = { scope: 'ada POST k', fingerprint: 'f', response, expiresAtMs: FAR_FUTURE_MS };
  await write([{ kind: 'pillar.create', record: pillar('answered', '1') }], { idempotency });
  await seedImports(store, atMs + 1000);
  await store.recordTokenUse('t1', FAR_FUTURE_MS);
  await store.trimHistory({ keep: 1, beforeMs: undefined }, { after: 'v' });
  await store.trimHistory({ keep: undefined, beforeMs: FAR_FUTURE_MS }, { after: 'd' });
  await store.closeKids(['k3']);
  await store.writeRewrap({
    key: 'pillars',
    kid: 'k2',
    by: 'ada',
    startedAtMs: 1,
    updatedAtMs: 2,
    finishedAtMs: undefined,
    rewrapped: 3,
    failed: 0,
    left: 4,
  });
}

async function seedImports(store: EstateStore, atMs: number): Promise<void> {
  const changes: readonly ImportChange[] = [
    { kind: 'pillar.create', record: pillar('imported', '{"a":1.0}', minionTarget) },
    { kind: 'pillar.update', pid: 'v1', expectTick: undefined, value: parseValue('2.0'), isSecret: false },
    collection('web', 'all', { expect: undefined }),
    collection('db', undefined, { expect: undefined, rule: null }),
    { kind: 'task.copy', record: buildTaskCopy('t-4') },
    { kind: 'template.put', expect: undefined, record: template('Again', '{"$id":1.0}') },
    { kind: 'inventory.put', expect: undefined, record: { master: 'm1', id: 'new', facts: 7n } },
  ];
  await store.stageImport('done', changes);
  const batch = { changes: changes.length, by: 'importer', atMs, events: [] };
  await store.applyImport('done', batch);
  await store.stageImport('waiting', changes.slice(0, 3));
}

function buildTaskCopy(id: string): Put<'task.copy'>['record'] {
  const minions = [{ master: 'm9', id: 'elsewhere' }];
  const ended = { state: 'succeeded', expiresAtMs: undefined, endedAtMs: AT_MS } as const;
  return { id, templateId: 'unknown', minions, collections: [], ...ended };
}

/**
 * Dumps everything that the store exposes except the incarnation, so that the reads of two releases can be compared.
 */
export async function dumpEstate(store: EstateStore): Promise<string> {
  const page = { after: undefined, limit: 500 };
  const tgtTypes = ['root', 'collection', 'minion', 'task_tpl', 'task'] as const;
  const pillars = (await store.listPillars({ tgtTypes }, page)).rows;
  const pids = [...pillars.map(({ pid }) => pid), 'deleted', 'purged'];
  const scopes = ['base', minionTarget.pillarenv];
  const snapshot = await store.snapshot({
    since: undefined,
    scopes,
    collections: true,
    masters: ['m1', 'm9'],
    tasks: ['t-1', 'none'],
    minions: [{ master: 'm1', id: 'web1' }],
  });
  const contents = {
    pillars,
    versions: await Promise.all(pids.map((pid) => store.listVersions(pid))),
    collections: await store.listCollections(),
    masters: await store.listMasters(),
    minions: await store.listMinions({}, page),
    tokens: await store.listTokens(),
    templates: await store.listTemplates(page),
    tasks: await store.listTasks({}, page),
    inventories: await store.listInventories({}, page),
    services: await store.listServices(page),
    outbox: await store.readOutbox(1000),
    answer: await store.findSavedResponse('ada POST k'),
    closed: await store.readClosedKids(),
    rewrap: await store.readRewrap(),
    keys: await store.countKeyUse(),
    sealed: await store.listSealed('k2', page),
    scopes: await Promise.all(scopes.map((scope) => readScopeHistory(store, scope))),
    snapshot: { ...snapshot, clock: snapshot.clock.tick },
  };
  return `${JSON.stringify(contents, storedValueReplacer, 1)}\n`;
}

/** Reads every version of every pillar that was ever in a scope, without values. */
async function readScopeHistory(store: EstateStore, scope: string) {
  const page = await store.readScopePage(scope, { pids: undefined, at: 0, after: undefined, limit: 500 });
  const pids = [...new Set(page.marks.map(({ pid }) => pid))];
  const versions = (await Promise.all(pids.map((pid) => store.listVersions(pid)))).flat();
  const marks = versions.map(({ value, createdBy, updatedBy, createdAtMs, ...mark }) => mark);
  return { clock: page.clock, historyFloor: page.historyFloor, marks };
}

/** Sorts fields, omits the incarnation, and preserves number types. */
function storedValueReplacer(key: string, value: unknown): unknown {
  if (key === 'incarnation') return undefined;
  if (typeof value === 'bigint') return `${value}n`;
  if (Object.is(value, -0)) return '-0.0';
  if (value instanceof Map) return [...value].sort();
  if (value === undefined) return 'undefined';
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}
