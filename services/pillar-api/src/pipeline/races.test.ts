import assert from 'node:assert/strict';
import { after, mock, test } from 'node:test';
import {
  ColonnadeError,
  collectionTarget,
  joinOutline,
  minionTarget,
  rootTarget,
} from '@colonnade/contracts';
import {
  type EstateStore,
  HeldError,
  type Mutation,
  openSqliteStore,
  voidSecretUses,
} from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import { fromPlain } from '@colonnade/value';
import { computeRights } from '../auth/authenticate.ts';
import { createReferenceCache } from '../effects/reference-cache.ts';
import {
  type ChangeEntryPoint,
  type ChangeEvaluation,
  type ChangeRequest,
  createRequestlessActor,
} from '../estate/pipeline-types.ts';
import { readClockAndChangedKeys } from '../estate/read-snapshot.ts';
import { draftSchema } from '../estate/schema-form.ts';
import { createSchemaEngine } from '../schemas/schema-engine.ts';
import { createEstate } from './submit.ts';

const schemas = createSchemaEngine({ timeLimitMs: 60_000, waitLimitMs: 60_000 });
const resources = new AsyncDisposableStack();
resources.use(schemas);
after(() => resources.disposeAsync());
// Each store starts a thread, so the tests share one and empty it between tests.
const realStore = resources.use(
  await openSqliteStore({ path: `${resources.use(await tempDir('races')).path}/estate.sqlite` }),
);

const buildChange = (entryPoint: ChangeEntryPoint, ...mutations: Mutation[]): ChangeRequest => ({
  door: entryPoint,
  actor: createRequestlessActor('ann'),
  mutations,
});

const lifecycle = { async beforeDeletion() {} };

/** The pillars and schemas that a test may have stored. */
const pids = new Set<string>();
const schemaIds = new Set<string>();

const SECRET = 'colonnade_secret/';

/** The scope is `base`, the collection `web`, or a minion. A value with a marker becomes an outline. */
function create(scope: string, name: string, plain: unknown): ChangeRequest {
  const target = { base: rootTarget, web: collectionTarget('web', 'ann') }[scope] ?? minionTarget(scope, 'm');
  const isSecret = JSON.stringify(plain).includes('"!');
  const value = isSecret
    ? joinOutline(fromPlain({ $enc: null }), { value: fromPlain(plain), hidden: name.startsWith(SECRET) })
    : fromPlain(plain);
  const record = { pid: `${scope}/${name}`, ...target, name, value, isSecret };
  pids.add(record.pid);
  return buildChange('pillar', { kind: 'pillar.create', record });
}

const remove = (pid: string) => buildChange('pillar', { kind: 'pillar.delete', pid, expectTick: undefined });

function putMinion(
  entryPoint: ChangeEntryPoint,
  id: string,
  collections: string[],
  expect?: 'absent',
): ChangeRequest {
  return buildChange(entryPoint, {
    kind: 'minion.put',
    expect,
    record: { master: 'm', id, collections, registeredBy: 'ann' },
  });
}

function requireInteger(name: string, collectionId?: string): ChangeRequest {
  const record = draftSchema({ collectionId, name }, { schema: fromPlain({ type: 'integer' }) });
  schemaIds.add(record.id);
  return buildChange('schema', { kind: 'schema.put', expect: 'absent', record });
}

/**
 * Opens an estate with the empty collection `web` and the minions `a` and `b`. `calls` records the store methods that
 * are called.
 */
async function openEstate(...changes: ChangeRequest[]) {
  const calls: string[] = [];
  const store = new Proxy({} as EstateStore, {
    get: (_, name: keyof EstateStore) => {
      calls.push(String(name));
      return realStore[name];
    },
  });
  const stubs = {
    kms: { listAuthorities: async () => [] },
    lifecycle,
    onWritten() {},
    onReconcileFailed() {},
  };
  const estate = createEstate({
    ...(stubs as unknown as Parameters<typeof createEstate>[0]),
    store,
    schemas,
    references: createReferenceCache(store),
    maxMutations: 1000,
    createGate: () => (attempt) => attempt.commit({}),
  });
  const master = { id: 'm', envs: ['stage'], tokenIds: [], onUnknownMinion: 'register' as const };
  const fleet = buildChange(
    'automatic',
    { kind: 'master.put', expect: 'absent', record: master },
    {
      kind: 'collection.put',
      expect: 'absent',
      record: { id: 'web', name: 'web', parentId: undefined, owner: 'ann' },
    },
  );
  const minions = ['a', 'b'].map((id) => putMinion('automatic', id, [], 'absent'));
  for (const change of [fleet, ...minions, ...changes]) await estate.submit(change);
  // From here on, the minions count as using every lookup secret.
  await voidSecretUses(realStore, (await readClockAndChangedKeys(realStore)).clock);
  return { ...estate, calls, [Symbol.asyncDispose]: emptyStore };
}

async function emptyStore(): Promise<void> {
  const write = (mutation: Mutation) =>
    realStore.write({ by: 'ann', atMs: Date.now(), events: [], mutations: [mutation] });
  for (const pid of pids)
    if (await realStore.getVersion(pid)) await write({ kind: 'pillar.purge', pid, expectTick: undefined });
  const page = { after: undefined, limit: 100 };
  for (const id of schemaIds)
    if (await realStore.getSchema(id)) await write({ kind: 'schema.delete', id, expect: undefined });
  for (const { master, id } of (await realStore.listMinions({}, page)).rows)
    await write({ kind: 'minion.delete', master, id, expect: undefined });
  await write({ kind: 'collection.delete', id: 'web', expect: undefined });
  await write({ kind: 'master.delete', id: 'm', expect: undefined });
}

const refTo = (path: string) => ({ host: { '!ref': path } });
const DB = create('base', 'db', { host: 'db-1' });
const createSecret = (scope: string, name: string) =>
  create(scope, SECRET + name, { host: { '!secret-ref': 'db:host' } });

const RACE_CASES: Record<
  string,
  { given: ChangeRequest[]; rivals: [ChangeRequest, ChangeRequest]; reason: string }
> = {
  'a new reference, and the deletion of its target': {
    given: [DB],
    rivals: [create('base', 'app', refTo('db:host')), remove('base/db')],
    reason: 'breaks_references',
  },
  'a new reference, and an override of its target for one minion': {
    given: [DB],
    rivals: [create('base', 'app', refTo('db:host')), create('a', 'db', 'none')],
    reason: 'breaks_references',
  },
  'a new reference, and the deletion of the default strategy that its target needs': {
    given: [
      DB,
      create('a', 'db', { port: 1 }),
      create('base', 'colonnade_merge', { '*': { default: 'deep' } }),
    ],
    rivals: [create('a', 'app', refTo('db:host')), remove('base/colonnade_merge')],
    reason: 'breaks_references',
  },
  'two references that form a cycle': {
    given: [create('base', 'x', { host: 1 }), create('base', 'y', { host: 2 })],
    rivals: [create('a', 'x', refTo('y:host')), create('a', 'y', refTo('x:host'))],
    reason: 'breaks_references',
  },
  'a new schema, and a value that violates it': {
    given: [],
    rivals: [requireInteger('port'), create('a', 'port', 'http')],
    reason: 'breaks_schema',
  },
  'a new schema, and a value that reaches it through a reference': {
    given: [create('base', 'http', 80), create('base', 'port', { '!ref': 'http' })],
    rivals: [requireInteger('port'), create('a', 'http', 'none')],
    reason: 'breaks_schema',
  },
  'a new schema of a collection, and a new member that violates it': {
    given: [create('a', 'port', 'http')],
    rivals: [requireInteger('port', 'web'), putMinion('membership', 'a', ['web'])],
    reason: 'breaks_schema',
  },
  'a bad value in an empty collection, and its first member': {
    given: [requireInteger('port')],
    rivals: [create('web', 'port', 'http'), putMinion('membership', 'a', ['web'])],
    reason: 'breaks_schema',
  },
  "a new schema of a secret, and the secret's first value for an environment": {
    given: [DB],
    rivals: [requireInteger(`${SECRET}pin`), createSecret('base', 'pin;env=stage')],
    reason: 'breaks_schema',
  },
  "the move of a secret into a collection, and a user's departure from it": {
    given: [DB, createSecret('base', 'key'), ...['a', 'b'].map((id) => putMinion('automatic', id, ['web']))],
    rivals: [
      buildChange(
        'pillar',
        ...remove(`base/${SECRET}key`).mutations,
        ...createSecret('web', 'key').mutations,
      ),
      putMinion('membership', 'a', []),
    ],
    reason: 'breaks_lookups',
  },
  "a secret's first value for an environment, and a rule that gives its collection a member": {
    given: [DB, createSecret('base', 'key')],
    rivals: [
      createSecret('web', 'key;env=stage'),
      buildChange('rule', {
        kind: 'collection.rule',
        id: 'web',
        expect: undefined,
        rule: JSON.stringify({ field: 'minion_id', op: 'eq', value: 'a' }),
      }),
    ],
    reason: 'breaks_lookups',
  },
};

for (const [title, { given, rivals, reason }] of Object.entries(RACE_CASES)) {
  test(`${title}: both pass their check, and the second to commit is refused`, async () => {
    for (const [first, second] of [rivals, [rivals[1], rivals[0]]] as const) {
      await using estate = await openEstate(...given);
      const firstOutcome = await estate.preview(first);
      const secondOutcome = await estate.preview(second);
      assert.deepEqual([firstOutcome.faults, secondOutcome.faults], [[], []]);
      await estate.submit({ ...first, previewed: firstOutcome });
      await assert.rejects(estate.submit({ ...second, previewed: secondOutcome }), { reason });
    }
  });
}

test('an import that races with a new schema is rechecked without being staged again', async () => {
  await using estate = await openEstate();
  const race = async (name: string, value: unknown) => {
    const { mutations } = create('a', name, value);
    const stage = estate.openStage();
    await stage.add(mutations);
    const change = { ...buildChange('import', ...mutations), bulk: { stage, audited: [] } };
    const outcome = await estate.preview(change);
    await estate.submit(requireInteger(name));
    await estate.submit({ ...change, previewed: outcome });
    return await estate.store.getPillar(`a/${name}`);
  };
  assert.equal((await race('port', 80))?.value, 80n);
  await assert.rejects(race('workers', 'many'), { reason: 'breaks_schema' });
});

test('an import that changes a rule recomputes its members if one of them has changed', async () => {
  await using estate = await openEstate();
  const record = { id: 'web', name: 'web', parentId: undefined, owner: 'ann' };
  const rule = JSON.stringify({ field: 'minion_id', op: 'glob', pattern: '*' });
  const put = {
    kind: 'collection.put',
    expect: (await estate.store.getCollection('web'))?.tick,
    record,
    rule,
  } as const;
  const stage = estate.openStage();
  await stage.add([put]);
  const change = { ...buildChange('import', put), bulk: { stage, audited: [] } };
  const previewed = await estate.preview(change);
  await estate.submit(putMinion('membership', 'a', []));
  await estate.submit(
    buildChange('minion', { kind: 'minion.delete', master: 'm', id: 'b', expect: undefined }),
  );
  const { clock } = await estate.submit({ ...change, previewed });
  const member = await estate.store.getMinion('m', 'a');
  assert.deepEqual([member?.byRule, member?.tick], [['web'], clock.tick]);
});

test('a new rule also matches the minions that registered or reported while it was checked', async () => {
  await using estate = await openEstate();
  const report = (id: string) =>
    buildChange('inventory', {
      kind: 'inventory.put',
      expect: 'absent',
      record: { master: 'm', id, facts: fromPlain({ os: { name: 'Debian' } }) },
    });
  const rule = JSON.stringify({ field: 'os.name', op: 'eq', value: 'Debian' });
  const change = buildChange('rule', { kind: 'collection.rule', id: 'web', expect: undefined, rule });
  const previewed = await estate.preview(change);
  for (const rival of [report('a'), report('c'), putMinion('automatic', 'c', [], 'absent')])
    await estate.submit(rival);
  await estate.submit({ ...change, previewed });
  const members = await estate.store.pickMinionKeys({ collections: ['web'] });
  assert.deepEqual(members.toSorted(), ['m/a', 'm/c']);
});

test('an apply announces rule-based members before deleted collections and pillars', async (t) => {
  await using estate = await openEstate();
  const applyImport = t.mock.method(realStore, 'applyImport');
  const rule = JSON.stringify({ field: 'minion_id', op: 'eq', value: 'a' });
  const change = buildChange('git', { kind: 'collection.rule', id: 'web', expect: undefined, rule });
  const types = ['collection.updated', 'collection.deleted', 'estate.imported'] as const;
  const events = types.map((type) => ({ type, subject: '/', data: null }));
  await estate.submit({ ...change, events, bulk: { audited: [] } });
  assert.deepEqual(
    applyImport.mock.calls[0]?.arguments[1].events.map(({ type }) => type),
    ['collection.updated', 'minion.updated', 'collection.deleted', 'estate.imported'],
  );
});

test('a change is rebuilt if its record has changed, but not if building it fails', async () => {
  await using estate = await openEstate(create('base', 'count', 0));
  const increment = async () => {
    const { pid, tick, value } = (await estate.store.getPillar('base/count')) ?? assert.fail();
    return buildChange('pillar', {
      kind: 'pillar.update',
      pid,
      expectTick: tick,
      value: (value as bigint) + 1n,
      isSecret: false,
    });
  };
  await Promise.all([increment, increment, increment].map((build) => estate.submit(build)));
  assert.equal((await estate.store.getPillar('base/count'))?.value, 3n);
  const refuse = mock.fn(() => Promise.reject(new ColonnadeError('precondition_failed', 'read it again')));
  await assert.rejects(estate.submit(refuse), { code: 'precondition_failed' });
  assert.equal(refuse.mock.callCount(), 1);
});

test('the deletion hooks run once, even if they write a pillar and the change starts over', async (t) => {
  await using estate = await openEstate();
  const hooks = t.mock.method(lifecycle, 'beforeDeletion', async () => {
    await estate.submit(create('base', `drained-${hooks.mock.callCount()}`, true));
  });
  const principal = { sub: 'ann', ...computeRights({ roles: ['editor'], scopedRoles: [] }, realStore) };
  const request = { principal } as NonNullable<ChangeRequest['actor']['request']>;
  await estate.submit(async () => {
    const since = (await readClockAndChangedKeys(realStore)).clock.tick;
    const ending = { mutations: [{ kind: 'scope.requireUnchanged', pillarenv: 'base', since }] } as const;
    return {
      ...buildChange('minion', { kind: 'minion.delete', master: 'm', id: 'a', expect: undefined }),
      actor: { ...createRequestlessActor('ann'), request },
      events: [{ type: 'minion.deleted', subject: '/masters/m/minions/a', data: null }],
      proposal: { ending },
    };
  });
  assert.equal(hooks.mock.callCount(), 1);
  assert.equal(await estate.store.getMinion('m', 'a'), undefined);
});

test('deleting a minion that another write has just deleted finds nothing', async () => {
  await using estate = await openEstate();
  const deletion = buildChange('minion', { kind: 'minion.delete', master: 'm', id: 'a', expect: undefined });
  await estate.submit(deletion);
  await assert.rejects(estate.submit(deletion), { code: 'not_found' });
});

test('a minion that already has too many recipes can be renamed', async () => {
  const marker = (i: number) => ({
    '!generate': { type: 'password', per: 'minion', state: { id: String(i).padStart(12, '0') } },
  });
  const keys = create(
    'web',
    'keys',
    Object.fromEntries(Array.from({ length: 1001 }, (_, i) => [`k${i}`, marker(i)])),
  );
  await using estate = await openEstate({ ...keys, door: 'automatic' }, putMinion('automatic', 'a', ['web']));
  await assert.rejects(estate.submit(putMinion('membership', 'b', ['web'])), /1,?001 recipes/u);
  const { mutations } = putMinion('minion', 'c', ['web'], 'absent');
  await estate.submit(
    buildChange('minion', ...mutations, { kind: 'minion.delete', master: 'm', id: 'a', expect: undefined }),
  );
});

test('registrations and writes to other names or minions never force a recheck', async () => {
  await using estate = await openEstate(requireInteger('port'));
  const sharedChange = create('base', 'port', 80);
  const minionChange = create('a', 'port', 81);
  const cases = [
    [sharedChange, putMinion('automatic', 'c', ['web'], 'absent'), create('base', 'motd', 'Hello')],
    [minionChange, create('b', 'port', 82), putMinion('membership', 'b', ['web'])],
  ] as const;
  for (const [change, ...others] of cases) {
    const outcome = await estate.preview(change);
    for (const other of others) await estate.submit(other);
    estate.calls.length = 0;
    await estate.submit({ ...change, previewed: outcome });
    assert.deepEqual(estate.calls, ['write']);
  }
});

test('a plain write does not read the clock', async () => {
  await using estate = await openEstate(DB);
  estate.calls.length = 0;
  await estate.submit(create('base', 'motd', 'Hello'));
  assert.ok(!estate.calls.includes('snapshot') && !estate.calls.includes('openView'), estate.calls.join());
});

test('many valid but conflicting changes take turns, and all succeed', async () => {
  await using estate = await openEstate(DB);
  const changes = Array.from({ length: 30 }, (_, i) =>
    buildChange('pillar', {
      kind: 'pillar.update',
      pid: 'base/db',
      expectTick: undefined,
      value: fromPlain({ host: i }),
      isSecret: false,
    }),
  );
  await estate.submit(create('base', 'app', refTo('db:host')));
  await Promise.all(changes.map((change) => estate.submit(change)));
});

function sendGrains(id: string, grains: object, expect?: 'absent'): ChangeRequest {
  const record = { master: 'm', id, facts: fromPlain({ properties: { grains } }) };
  return buildChange('inventory', { kind: 'inventory.put', expect, record });
}

const SITE = [
  sendGrains('a', { site: 'fra' }, 'absent'),
  create('base', 'lb', refTo('colonnade:grains:site')),
];
const summarizeRefresh = ({ mutations, events }: ChangeEvaluation) => ({
  isHarmless: mutations.every((mutation) => mutation.kind === 'inventory.put' && mutation.isHarmless),
  events: events.map(({ type }) => type),
});
const CHANGED = { isHarmless: false, events: ['minion.updated'] };
const UNCHANGED = { isHarmless: true, events: [] };

test('a grain counts as changed if any scope that the minion can ask for refers to it', async () => {
  await using estate = await openEstate(
    sendGrains('b', { site: 'fra' }, 'absent'),
    ...SITE,
    create('web', 'lb', 'fixed'),
    create('b', 'rack', refTo('colonnade:grains:site')),
    putMinion('automatic', 'a', ['web']),
  );
  // The collection overrides the reference, but not for `pillarenv=base`.
  assert.deepEqual(summarizeRefresh(await estate.preview(sendGrains('a', { site: 'ams' }))), CHANGED);
  assert.deepEqual(
    summarizeRefresh(await estate.preview(sendGrains('a', { site: 'fra', cpus: 4 }))),
    UNCHANGED,
  );
  await estate.submit(remove('base/lb'));
  assert.deepEqual(summarizeRefresh(await estate.preview(sendGrains('a', { site: 'ams' }))), UNCHANGED);
  assert.deepEqual(summarizeRefresh(await estate.preview(sendGrains('b', {}))), CHANGED);
});

test('an inventory with an unchanged grain is rechecked if another inventory has just changed that grain', async () => {
  await using estate = await openEstate(sendGrains('b', { site: 'fra' }, 'absent'), ...SITE);
  const repeated = sendGrains('a', { site: 'fra' });
  const checked = await estate.preview(repeated);
  assert.deepEqual(summarizeRefresh(checked), UNCHANGED);
  await estate.submit(sendGrains('a', { site: 'ams' }));
  await assert.rejects(estate.submit({ ...repeated, proposal: {}, previewed: checked }), { reason: 'raced' });
});

test('an inventory cannot overlap with an approved rule and steer it to a protected minion', async () => {
  await using estate = await openEstate();
  const record = { id: 'all', approvers: ['lead'], approvals: 1 };
  const protection = { ...record, trusted: [], onCall: [], tokens: [] };
  const { clock } = await estate.submit(
    buildChange('automatic', { kind: 'protection.put', expect: 'absent', record: protection }),
  );
  const report = (name: string, expect?: 'absent') => {
    const facts = fromPlain({ os: { name } });
    return buildChange('inventory', {
      kind: 'inventory.put',
      expect,
      record: { master: 'm', id: 'a', facts },
    });
  };
  const rule = JSON.stringify({ field: 'os.name', op: 'eq', value: 'Canary' });
  const approved = {
    ...buildChange('rule', { kind: 'collection.rule', id: 'web', expect: undefined, rule }),
    proposal: { passes: [{ id: 'all', tick: clock.tick }] },
  };
  const check = async (change: ChangeRequest) => ({ ...change, previewed: await estate.preview(change) });
  try {
    const overtaken = await check(approved);
    await estate.submit(report('Canary', 'absent'));
    await assert.rejects(estate.submit(overtaken), { reason: 'raced' });

    await estate.submit(report('Debian'));
    const applied = await check(approved);
    const late = await check(report('Canary'));
    // An unchanged inventory delays nothing.
    await estate.submit(report('Debian'));
    await estate.submit(applied);
    await assert.rejects(estate.submit(late), HeldError);
    assert.deepEqual((await estate.store.getMinion('m', 'a'))?.collections, []);
  } finally {
    await estate.submit(
      buildChange('automatic', { kind: 'protection.delete', id: 'all', expect: clock.tick }),
    );
  }
});

test('a run of plain writes reads no outlines, and asks once about schemas', async () => {
  const given = [DB, create('base', 'app', refTo('db:host')), requireInteger('port')];
  await using estate = await openEstate(...given, create('base', 'first', 1));
  estate.calls.length = 0;
  await estate.submit(create('base', 'second', 1));
  assert.deepEqual(estate.calls, ['snapshot', 'hasSchemas', 'write']);
});
