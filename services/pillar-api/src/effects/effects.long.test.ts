import assert from 'node:assert/strict';
import path from 'node:path';
import { after, test } from 'node:test';
import {
  COLLECTIONS_PILLAR_PATH,
  collectionTarget,
  joinOutline,
  minionTarget,
  rootTarget,
  SECRET_MASK,
} from '@colonnade/contracts';
import { type Mutation, openSqliteStore, type PillarDraft } from '@colonnade/estate-store';
import {
  buildMinionNameFacts,
  createCollectionTree,
  createOutlineResolver,
  isHiddenKey,
  mergeScopes,
  type OutlineResolution,
  resolveScopes,
  toLayeredPillarKeys,
} from '@colonnade/merge';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { fc } from '@colonnade/test-support/property';
import { tempDir } from '@colonnade/test-support/temp';
import { fromPlain, stringifyOrdered, toPlain } from '@colonnade/value';
import { describeFieldPath } from '@colonnade/value/outline';
import type { Estate } from '../estate/estate.ts';
import { draftSchema } from '../estate/schema-form.ts';
import { computePlanDigest } from '../git/report.ts';
import type { ChangeCheckDeps, CheckSubject } from '../pipeline/checks/check.ts';
import * as checks from '../pipeline/checks/effects.ts';
import { compareMinions, type MinionComparisonDeps } from '../pipeline/compare.ts';
import { getCheckEnforcementLevels } from '../pipeline/entry-points.ts';
import { buildRecordChanges } from '../pipeline/records.ts';
import { createSchemaEngine } from '../schemas/schema-engine.ts';
import { type CollectionCoverageLookup, viewPlanOutcome } from './coverage.ts';
import { diffMergedPillar } from './diff-rows.ts';
import { findAllSchemaViolations, findBrokenReferences, findEffects } from './effects.ts';
import { readEstateDiff } from './estate-diff.ts';
import { createReferenceCache } from './reference-cache.ts';

const EMPTY_QUERY = { since: undefined, scopes: [], collections: true, masters: [], minions: [] };
/** The minions of master `m` and their collections. `web` is a child of `eu`, and `idle` has no members. */
const MINIONS = { a: ['web'], b: ['web', 'db'], c: ['db'], d: [] };

function toTarget(scope: string) {
  if (scope === 'base' || scope === 'dev') return { ...rootTarget, pillarenv: scope };
  return scope in MINIONS ? minionTarget(scope, 'm') : collectionTarget(scope, 'ann');
}

/** A value with a marker becomes an outline. The pid is `scope/name`. */
function buildDraft(scope: string, name: string, plain: unknown, hidden = false): PillarDraft {
  const isSecret = hidden || JSON.stringify(plain).includes('"!');
  const value = isSecret
    ? joinOutline(fromPlain({ $enc: null }), { value: fromPlain(plain), hidden })
    : fromPlain(plain);
  return { pid: `${scope}/${name}`, ...toTarget(scope), name, value, isSecret };
}

const create = (...args: Parameters<typeof buildDraft>): Mutation => ({
  kind: 'pillar.create',
  record: buildDraft(...args),
});
const update = (...args: Parameters<typeof buildDraft>): Mutation => {
  const { pid, value, isSecret } = buildDraft(...args);
  return { kind: 'pillar.update', pid, expectTick: undefined, value, isSecret };
};
const remove = (pid: string): Mutation => ({ kind: 'pillar.delete', pid, expectTick: undefined });
const putMinion = (id: string, collections: readonly string[], expect?: 'absent'): Mutation => {
  return { kind: 'minion.put', expect, record: { master: 'm', id, collections, registeredBy: 'ann' } };
};
const putCollection = (id: string, parentId: string | undefined, expect?: 'absent'): Mutation => {
  return { kind: 'collection.put', expect, record: { id, name: id, parentId, owner: 'ann' } };
};
const putMaster = (envs: readonly string[], expect?: 'absent'): Mutation => {
  return { kind: 'master.put', expect, record: { id: 'm', envs, tokenIds: [], onUnknownMinion: 'refuse' } };
};
const ref = (to: string) => ({ '!ref': to });

const WRITE = { way: 'write', force: false } as const;
const putSchema = (scope: string, name: string, schema: unknown, required = false): Mutation => {
  const location = { collectionId: scope === 'base' ? undefined : scope, name };
  return {
    kind: 'schema.put',
    expect: 'absent',
    record: draftSchema(location, { required, schema: fromPlain(schema) }),
  };
};

// A generous limit, so that a harmless schema does not time out on a slow machine.
const schemas = createSchemaEngine({ timeLimitMs: 20_000 });
after(() => schemas[Symbol.asyncDispose]());

/** Returns a function that throws if the pipeline would reject the given mutations. */
function createWriteCheck(
  store: MinionComparisonDeps['store'],
  references: MinionComparisonDeps['references'],
  verdicts = getCheckEnforcementLevels('pillar', WRITE),
) {
  const read = async () => ({ incarnation: '', tick: 0 });
  const clock = { read, getCached: read, record() {} };
  return async (mutations: Mutation[]) => {
    const change = { mutations, records: await buildRecordChanges(store as Estate['store'], mutations) };
    const { effects } = await compareMinions({ store, references, schemas, clock }, change, verdicts);
    for (const { name, run } of [checks.referenceCheck, checks.schemaCheck]) {
      const subject = { door: 'pillar', actor: {}, effects } as CheckSubject;
      const [finding] = await run({} as ChangeCheckDeps, subject);
      if (finding !== undefined && verdicts[name] === 'refuse') throw finding.error;
    }
  };
}

async function openEstate(...pillars: Mutation[]) {
  await using stack = new AsyncDisposableStack();
  const dir = stack.use(await tempDir('effects'));
  const store = stack.use(await openSqliteStore({ path: path.join(dir.path, 'estate.sqlite') }));
  const write = (...mutations: Mutation[]) => store.write({ mutations, events: [], by: 'ann', atMs: 0 });
  await write(
    putMaster(['dev'], 'absent'),
    ...['eu', 'db', 'idle'].map((id) => putCollection(id, undefined, 'absent')),
    putCollection('web', 'eu', 'absent'),
    ...Object.entries(MINIONS).map(([id, collections]) => putMinion(id, collections, 'absent')),
    ...pillars,
  );
  const references = createReferenceCache(store);
  const effects = (...mutations: Mutation[]) => findEffects(store, references, mutations);
  const resources = stack.move();
  return {
    store,
    references,
    write,
    effects,
    check: (...mutations: Mutation[]) => createWriteCheck(store, references)(mutations),
    /** Lists each new violation as its path, its schema's scope and the affected minions. */
    listViolations: async (...mutations: Mutation[]) =>
      ((await findEffects(store, references, mutations, { schemas })).misfits ?? []).map((row) =>
        [
          row.env === undefined ? row.path : `${row.path} in ${row.env}`,
          row.scope,
          [...row.minions.map((key) => key.slice(2)), ...(row.new_minion ? ['new'] : [])].join(),
        ].join(' | '),
      ),
    /** Lists each row as its path, old value, new value and the affected minions. */
    rows: async (...mutations: Mutation[]) =>
      (await effects(...mutations)).changes.map((row) => [
        row.env === undefined ? row.path : `${row.path} in ${row.env}`,
        ...[row.before, row.after].map((value) => (value === undefined ? undefined : toPlain(value))),
        [...row.minions.map((key) => key.slice(2)), ...(row.new_minion ? ['new'] : [])].join(),
      ]),
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

test('warns about a new pillar that loses for all its minions, a reference that replaces a mapping, and a long certificate', async () => {
  await using estate = await openEstate(
    create('base', 'colonnade_merge', { app: 'deep' }),
    create('base', 'site', { host: 'h' }),
    create('db', 'app', { db: { port: 1 } }),
    create('a', 'app', { db: { port: 2 } }),
    ...['db', 'a'].map((scope) => create(scope, 'motd', 'mine')),
    create('db', 'shell', 'sh'),
  );
  const rule: Mutation = { kind: 'collection.rule', id: 'web', rule: '{}', expect: undefined };
  const listWarnings = async (...mutations: Mutation[]) => {
    const details: string[] = [];
    await findEffects(estate.store, estate.references, mutations, {
      onWarnings: (mergeWarnings) => details.push(...mergeWarnings.map(({ detail }) => detail)),
    });
    return details.map((detail) => detail.split(/[,.] /u)[0]);
  };
  assert.deepEqual(
    await listWarnings(
      rule,
      create('web', 'motd', 'new'),
      create('web', 'shell', 'zsh'),
      create('web', 'app', { db: { port: 3 } }),
    ),
    ['motd', 'app'].map((name) => `${name} in collection web has no effect on its 2 minions`),
  );
  for (const value of [{ db: { user: 'u' } }, { db: { port: null } }])
    assert.deepEqual(await listWarnings(rule, create('web', 'app', value)), []);
  assert.deepEqual(await listWarnings(create('c', 'app', { db: ref('site'), other: ref('site') })), [
    'the reference at app:db in minion c replaces the whole mapping from collection db instead of merging with it',
  ]);
  const tls = { '!generate': { type: 'certificate', ca: 'internal', names: ['a'], valid: '7300d' } };
  assert.deepEqual(await listWarnings(create('base', 'tls', tls)), [
    'the certificate at tls has valid: 7300d',
  ]);
});

test('reports a change once for all the minions it reaches, including through references and environments', async () => {
  await using estate = await openEstate(
    create('base', 'db', { host: 'one', ports: [1, 2] }),
    create('a', 'db', { host: 'own' }),
    create('db', 'app', { url: { '!text': ['$', '{colonnade:host}@$', '{db:host}'].join('') } }),
    create('dev', 'tool', ref('db:host')),
  );
  const url = (host: string) => ['$', '{colonnade:host}@', host].join('');
  assert.deepEqual(await estate.rows(update('base', 'db', { host: 'two', ports: [1, 3] })), [
    ['db:host', 'one', 'two', 'b,c,d,new'],
    ['db:ports:1', 2, 3, 'b,c,d,new'],
    ['tool in dev', 'one', 'two', 'b,c,d'],
    ['app:url', url('one'), url('two'), 'b,c'],
  ]);
  assert.deepEqual(await estate.rows(create('web', 'colonnade_merge', { db: 'deep' })), [
    ['db:ports', undefined, [1, 2], 'a'],
  ]);
  assert.deepEqual(await estate.rows(putMinion('e', ['db'], 'absent')), [
    ['app', undefined, { url: url('one') }, 'e'],
    [COLLECTIONS_PILLAR_PATH, undefined, 'db', 'e'],
  ]);
  assert.equal((await estate.effects(create('idle', 'db', 1))).affected, 0);
});

test('secrets are masked, and so is a value that becomes one', async () => {
  await using estate = await openEstate(create('db', 'pg', { port: 1, password: 'hunter2' }));
  const sealed = update('db', 'pg', { port: 2, password: { '!sealed': '0123456789ab' } });
  assert.deepEqual(await estate.rows(sealed), [
    ['pg:port', 1, 2, 'b,c'],
    ['pg:password', SECRET_MASK, SECRET_MASK, 'b,c'],
  ]);
  await estate.write(sealed);
  const listSecretChanges = async (mutation: Mutation) =>
    (await estate.effects(mutation)).changes.map(({ secret }) => secret);
  assert.deepEqual(await listSecretChanges(sealed), []);
  assert.deepEqual(
    await listSecretChanges(update('db', 'pg', { port: 2, password: { '!sealed': 'ba9876543210' } })),
    ['changed'],
  );
  assert.deepEqual(await listSecretChanges(putMinion('c', [])), ['lost', undefined]);
});

test('a whole secret that only moves does not change, although it is encrypted again', async () => {
  const encrypted = (ct_b64: string) => fromPlain({ $enc: { ct_b64 } });
  const record = { ...buildDraft('eu', 'key', 0), value: encrypted('b2xk'), isSecret: true };
  await using estate = await openEstate(
    { kind: 'pillar.create', record },
    create('web', 'app', { '!secret-ref': 'key' }),
  );
  const place = { ...toTarget('base'), name: 'key' };
  const move = {
    kind: 'pillar.move',
    pid: record.pid,
    expectTick: 1,
    place,
    value: encrypted('bmV3'),
  } as const;
  const listSecretChanges = async (mutation: Mutation) =>
    (await estate.effects(mutation)).changes.map(({ path, secret }) => `${path} ${secret}`).sort();
  assert.deepEqual(await listSecretChanges(move), ['key gained']);
  assert.deepEqual(await listSecretChanges({ ...move, isSecret: true }), [
    'app changed',
    'key changed',
    'key gained',
  ]);
});

test('reordered keys are not a changed secret, and do not show a value that becomes one', () => {
  const diffRows = (before: object, after: object) => {
    const toResolution = (value: object) =>
      ({ value: fromPlain(value), isSecret: true, isMarked: true }) as OutlineResolution;
    const previous = toResolution(before);
    const current = toResolution(after);
    return diffMergedPillar('db', previous, current).rows.map(({ shown }) => [
      shown.path,
      stringifyOrdered(shown.before ?? null),
      shown.secret,
    ]);
  };
  const password = { $enc: { stamp: 'a' } };
  const other = { $enc: { stamp: 'b' } };
  const masked = `{"user":"shop","password":"${SECRET_MASK}"}`;
  assert.deepEqual(diffRows({ user: 'shop', password }, { password, user: 'shop' }), [
    ['db', masked, undefined],
  ]);
  for (const [old, secret] of [
    [other, 'changed'],
    ['hunter2', 'gained'],
    [{ was: 'hunter2' }, 'gained'],
  ])
    assert.deepEqual(diffRows({ user: 'shop', password: old }, { password, user: 'shop' }), [
      ['db:password', `"${SECRET_MASK}"`, secret],
      ['db', masked, undefined],
    ]);
});

test('rejects a change that breaks the pillar of an existing or new minion', async () => {
  await using estate = await openEstate(create('base', 'db', { host: 'one' }));
  await estate.check(remove('base/db'));
  await estate.write(create('base', 'motd', ref('db:host')));
  await assert.rejects(
    estate.check(remove('base/db')),
    /motd for m\/a, m\/b, m\/c, m\/d, new minions: .*--force/u,
  );
  await assert.rejects(estate.check(create('c', 'db', 1)), /motd for m\/c: the minion has no db:host/u);
  const move = { pid: 'base/db', expectTick: 1, place: { ...rootTarget, name: 'other' }, value: 1n };
  await assert.rejects(estate.check({ kind: 'pillar.move', ...move }), { code: 'conflict' });
  await assert.rejects(estate.check({ kind: 'pillar.purge', pid: 'base/db', expectTick: 1 }), {
    code: 'conflict',
  });
  await assert.rejects(estate.check(create('dev', 'x', ref('gone'))), /x in the environment dev for m\/a/u);
  await estate.check(create('idle', 'x', ref('gone')));
  await estate.check(create('base', 'x', ref('gone'), true));

  // Write directly to the store, to check that the cache picks up writes made elsewhere.
  await estate.write(create('eu', 'zone', 1), create('web', 'site', [ref('zone'), ref('gone')]));
  await assert.rejects(estate.check(remove('eu/zone')), /references: site:0 for m\/a, m\/b: [^;]*$/u);
  await estate.check(update('eu', 'zone', 2));
  await using view = await estate.store.openView();
  const { affected, broken } = await findBrokenReferences(
    view,
    await readEstateDiff(view, []),
    await estate.references(),
  );
  assert.deepEqual([affected, broken.map((reference) => reference.path)], [2, ['site:1']]);
});

test('rejects a cycle, an exponential chain and a long chain, even in a scope without minions', async () => {
  await using estate = await openEstate();
  const buildChain = (length: number, link: (to: object) => unknown) =>
    Object.fromEntries(
      Array.from({ length }, (_, i) => [`k${i}`, i === 0 ? 'x'.repeat(99) : link(ref(`x:k${i - 1}`))]),
    );
  for (const scope of ['base', 'idle']) {
    await assert.rejects(estate.check(create(scope, 'x', ref('x'), true)), /cycle/u);
    await assert.rejects(
      estate.check(
        create(
          scope,
          'x',
          buildChain(30, (to) => [to, to]),
        ),
      ),
      /bytes/u,
    );
    await assert.rejects(
      estate.check(
        create(
          scope,
          'x',
          buildChain(10_000, (to) => to),
        ),
      ),
      /are chained together/u,
    );
  }
});

test('reads no minions for a write that no reference or schema depends on', async () => {
  await using estate = await openEstate(create('base', 'db', 1), create('base', 'ntp', 1));
  const storeCalls: string[] = [];
  const store = new Proxy(estate.store, {
    get: (real, name) => storeCalls.push(String(name)) && Reflect.get(real, name),
  });
  const check = createWriteCheck(store, createReferenceCache(store));
  await check([remove('base/db')]);
  assert.deepEqual(storeCalls, ['pickPillars', 'listOutlines', 'hasSchemas']);
  await estate.write(create('base', 'motd', ref('db')));
  await check([remove('base/ntp')]);
  await estate.write(putSchema('base', 'motd', true));
  for (const mutation of [remove('base/ntp'), putMaster(['dev']), putCollection('web', 'eu')])
    await check([mutation]);
  assert.ok(!storeCalls.includes('openView'));
});

test('a pillar whose grain is missing is shown with a placeholder, and leaves the digest as it was', async () => {
  await using estate = await openEstate(
    create('idle', 'sudoers', { users: ['ed'], site: ref('colonnade:grains:site') }),
    create('idle', 'motd', 'hi'),
  );
  const effects = await estate.effects(putMinion('d', ['idle']));
  const sudoers = effects.changes.find(({ path }) => path === 'sudoers');
  assert.deepEqual(toPlain(sudoers?.after ?? null), { users: ['ed'], site: `\${colonnade:grains:site}` });
  assert.equal(effects.broken[0]?.path, 'sudoers:site');
  assert.ok(effects.changes.some(({ blocked }) => blocked));
  const digestPath = (path: string) =>
    computePlanDigest([], { ...effects, changes: effects.changes.filter((row) => row.path === path) }, []);
  assert.equal(computePlanDigest([], effects, []), digestPath('motd'));
  const copy = { ...effects, changes: effects.changes.map((row) => ({ ...row })) };
  assert.equal(computePlanDigest([], copy, []), digestPath('motd'));
  assert.notEqual(computePlanDigest([], effects, []), digestPath('none'));
});

test('the effects match the difference between full merges before and after the write', async () => {
  await using estate = await openEstate();
  const { store } = estate;
  const mergeWhole = async (id: string) => {
    const minion = await store.getMinion('m', id);
    assert.ok(minion);
    const tree = createCollectionTree(await store.listCollections());
    const { scopes } = resolveScopes('auto', minion, tree);
    const snapshot = await store.snapshot({ ...EMPTY_QUERY, scopes });
    const keys = toLayeredPillarKeys(mergeScopes(scopes, (scope) => snapshot.scopes.get(scope) ?? []));
    const find = (name: string) => keys.find((key) => key.name === name);
    const resolver = createOutlineResolver(find, { facts: buildMinionNameFacts('m', id), maxProblems: 100 });
    const values = new Map(
      keys.filter((key) => !isHiddenKey(key)).map(({ name }) => [name, resolver.resolve(name)]),
    );
    return {
      values,
      faults: resolver.problems,
      collections: new Set(minion.collections.flatMap(tree.branch)),
    };
  };
  const NAMES = ['x', 'y', 'z'];
  const name = fc.constantFrom(...NAMES);
  const scope = fc.constantFrom('base', 'eu', 'web', 'db', 'a', 'b');
  const leaf = fc.oneof(
    fc.nat(2),
    fc.nat(2),
    name.map(ref),
    name.map((target) => ref(`${target}:k`)),
  );
  const value = fc.dictionary(fc.constantFrom('k', 'l'), leaf, { noNullPrototype: true });
  const strategy = fc.constantFrom('deep', 'whole');
  const options = fc
    .tuple(fc.dictionary(name, strategy, { noNullPrototype: true }), fc.option(strategy, { freq: 2 }))
    .map(([strategies, fallback]) =>
      fallback === null ? strategies : { ...strategies, '*': { default: fallback } },
    );
  const step = fc.oneof(
    {
      weight: 4,
      arbitrary: fc.tuple(
        scope,
        name,
        fc.option(value),
        fc.nat(4).map((n) => n === 0),
      ),
    },
    fc.tuple(scope, fc.constant('colonnade_merge'), fc.option(options), fc.constant(false)),
    fc.shuffledSubarray(['eu', 'web', 'db']).map((collections) => putMinion('b', collections)),
    fc.constantFrom(undefined, 'eu', 'db').map((parent) => putCollection('web', parent)),
  );
  let appliedCount = 0;
  for (const sample of await fc.sample(step, { numRuns: getCaseCount(1500) })) {
    let mutation = sample as Mutation;
    if (Array.isArray(sample)) {
      const [scopeName, pillarName, plain, hidden] = sample;
      const { pid: _, ...record } = buildDraft(scopeName, pillarName, plain ?? {}, hidden);
      const { pid } =
        (await store.findPillar(record.tgtType, record.tgtId, pillarName, record.pillarenv)) ?? {};
      if (pid === undefined)
        mutation = { kind: 'pillar.create', record: { ...record, pid: `p${appliedCount++}` } };
      else
        mutation =
          plain === null
            ? remove(pid)
            : {
                kind: 'pillar.update',
                pid,
                expectTick: undefined,
                value: record.value,
                isSecret: record.isSecret,
              };
    }
    const { changes, broken } = await estate.effects(mutation);
    const before = await Promise.all(Object.keys(MINIONS).map(mergeWhole));
    await estate.write(mutation);
    for (const [i, id] of Object.keys(MINIONS).entries()) {
      const previous = before[i] as (typeof before)[number];
      const current = await mergeWhole(id);
      const collectBrokenPaths = ({ faults }: typeof current) =>
        new Set(faults.map((problem) => describeFieldPath(problem.path, problem.name)));
      const isOwn = ({ minions }: { minions: string[] }) => minions.includes(`m/${id}`);
      assert.deepEqual(
        new Set(broken.filter(isOwn).map((row) => row.path)),
        collectBrokenPaths(current).difference(collectBrokenPaths(previous)),
      );
      // A reference that breaks is not listed again as a value that becomes null.
      const breaking = collectBrokenPaths(current).difference(collectBrokenPaths(previous));
      const rows = NAMES.flatMap(
        (pillarName) =>
          diffMergedPillar(pillarName, previous.values.get(pillarName), current.values.get(pillarName)).rows,
      ).filter(({ shown }) => !breaking.has(shown.path));
      assert.deepEqual(
        new Set(changes.filter(isOwn).map((row) => [row.path, row.before, row.after])),
        new Set([
          ...rows.map(({ shown }) => [shown.path, shown.before, shown.after]),
          ...Array.from(previous.collections.difference(current.collections), (left) => [
            COLLECTIONS_PILLAR_PATH,
            left,
            undefined,
          ]),
          ...Array.from(current.collections.difference(previous.collections), (joined) => [
            COLLECTIONS_PILLAR_PATH,
            undefined,
            joined,
          ]),
        ]),
      );
    }
  }
});

test('the effects show the collections that minions join and leave, even if those have no pillars', async () => {
  await using estate = await openEstate();
  const rows = async (mutation: Mutation) =>
    (await estate.effects(mutation)).changes.map(
      ({ path, before = '', after = '', minions }) => `${path} ${before}>${after} ${minions}`,
    );
  assert.deepEqual(await rows(putMinion('c', ['web'])), [
    'colonnade:collections db> m/c',
    'colonnade:collections >eu m/c',
    'colonnade:collections >web m/c',
  ]);
  assert.deepEqual(await rows(putCollection('db', 'eu')), ['colonnade:collections >eu m/c']);
  assert.deepEqual(await rows(putMinion('b', ['db', 'eu', 'web'])), []);
});

const DEEP = { '*': { default: 'deep' } };

test('a default strategy affects every name that has no entry of its own, in any scope', async () => {
  await using estate = await openEstate(
    ...['app', 'ntp'].flatMap((name) => [create('base', name, { port: 1 }), create('a', name, { user: 2 })]),
    create('base', 'colonnade_merge', { ntp: 'whole' }),
    create('idle', 'colonnade_merge', DEEP),
  );
  const listChanges = async (mutation: Mutation) =>
    (await estate.effects(mutation)).changes.map(({ path, minions }) => `${path} ${minions}`);
  for (const scope of ['web', 'a']) {
    assert.deepEqual(await listChanges(create(scope, 'colonnade_merge', DEEP)), ['app:port m/a']);
    assert.deepEqual(await listChanges(create(scope, 'colonnade_merge', { '*': 'deep' })), []);
  }
  assert.deepEqual(await listChanges(putMinion('a', ['web', 'idle'])), [
    'app:port m/a',
    `${COLLECTIONS_PILLAR_PATH} m/a`,
  ]);
});

test('removing a default strategy is checked against references and schemas', async () => {
  await using estate = await openEstate(
    create('base', 'colonnade_merge', DEEP),
    create('base', 'app', { port: 1 }),
    create('web', 'app', { user: 2 }),
    putSchema('base', 'app', { required: ['port'] }),
  );
  await assert.rejects(estate.check(remove('base/colonnade_merge')), /app/u);
  await estate.write(create('base', 'url', ref('app:port')));
  await assert.rejects(estate.check(remove('base/colonnade_merge')), /would break references/u);
});

const PORT = { properties: { port: { type: 'integer' } } };

test('a schema applies to the merged value, across overrides, references, environments and memberships', async () => {
  await using estate = await openEstate(
    create('base', 'net', { port: 80 }),
    create('base', 'app', { port: ref('net:port') }),
    create('db', 'app', { user: 'pg' }),
    create('d', 'app', { port: 'http' }),
    putSchema('eu', 'app', { ...PORT, additionalProperties: false }),
    putSchema('idle', 'tls', true, true),
  );
  const { listViolations } = estate;
  assert.deepEqual(await listViolations(create('a', 'app', { port: '80' })), [
    'app:port | collection eu | a',
  ]);
  assert.deepEqual(await listViolations(create('c', 'app', { port: '80' })), []);
  assert.deepEqual(await listViolations(update('base', 'net', { port: 'x' })), [
    'app:port | collection eu | a',
  ]);
  assert.deepEqual(await listViolations(create('dev', 'net', { port: 'x' })), [
    'app:port in dev | collection eu | a',
  ]);
  assert.deepEqual(await listViolations(putMinion('d', ['web'])), ['app:port | collection eu | d']);
  assert.deepEqual(await listViolations(putCollection('db', 'eu')), ['app:user | collection eu | c']);
  assert.deepEqual(await listViolations(putMinion('c', ['db', 'idle'])), ['tls | collection idle | c']);
  assert.deepEqual(await listViolations(putMinion('c', ['db', 'idle']), create('c', 'tls', 1)), []);
  assert.deepEqual(await listViolations(putMinion('c', ['idle']), create('c', 'tls', 1, true)), [
    'tls | collection idle | c',
  ]);
  assert.deepEqual(await listViolations(putSchema('base', 'app', PORT)), ['app:port | base | d']);
});

test('only new violations are rejected, even among many old ones, and a new minion may lack keys', async () => {
  const many = Object.fromEntries(Array.from({ length: 12 }, (_, i) => [`k${i}`, 'old']));
  await using estate = await openEstate(
    create('base', 'ports', { ...many, z: 1 }),
    putSchema('base', 'ports', { additionalProperties: { type: 'integer' } }),
    putSchema('base', 'absent', true, true),
    ...Object.keys(MINIONS).map((id) => create(id, 'host', { name: id })),
    create('base', 'host', {}),
  );
  const { listViolations, store, references } = estate;
  assert.deepEqual(await listViolations(update('base', 'ports', { ...many, k0: 'other', z: 2 })), []);
  assert.deepEqual(await listViolations(update('base', 'ports', { ...many, z: 'x' })), [
    'ports:z | base | a,b,c,d,new',
  ]);
  assert.deepEqual(await listViolations(putSchema('base', 'host', { required: ['name'] }, true)), []);
  assert.deepEqual(
    await listViolations(putSchema('base', 'host', { required: ['name'] }), remove('a/host')),
    ['host | base | a'],
  );
  const options = { schemas, signal: new AbortController().signal };
  const violations = await findAllSchemaViolations(
    store,
    references,
    ({ name }) => name === 'absent',
    options,
  );
  assert.deepEqual(
    violations.map(({ path, count }) => [path, count]),
    [['absent', 4]],
  );
});

test('secrets count as valid strings, and facts come from the real minion', async () => {
  const secret = { '!secret': null };
  const wholeSecret = { ...buildDraft('base', 'licence', { $enc: { ct_b64: 'AA' } }), isSecret: true };
  const pin = { type: 'string', pattern: '^[0-9]{4}$' };
  await using estate = await openEstate();
  const validate = (schema: unknown, value: unknown) =>
    estate.listViolations(putSchema('db', 'x', schema), create('db', 'x', value));
  const keys = Array.from({ length: 12 }, () => secret);
  assert.deepEqual(await validate({ items: pin, uniqueItems: true }, [...keys, 'no']), [
    'x:12 | collection db | b,c',
  ]);
  assert.deepEqual(
    await validate({ anyOf: [{ properties: { pin } }, { required: ['key'] }] }, { pin: secret }),
    [],
  );
  assert.deepEqual(await validate({ required: ['pin', 'user'] }, { pin: secret }), [
    'x | collection db | b,c',
  ]);
  const name = { '!text': ['$', '{colonnade:master}-$', '{colonnade:host}'].join('') };
  assert.deepEqual(
    await estate.listViolations(putSchema('base', 'x', { pattern: '^m-[a-d]$' }), create('base', 'x', name)),
    [],
  );
  assert.deepEqual(await validate({ const: 'other' }, name), ['x | collection db | b,c']);
  assert.deepEqual(
    await validate({ properties: { 80: pin } }, { '!int 80': { '!int': '18446744073709551615' } }),
    ["x:'80' | collection db | b,c"],
  );
  const licenseSchema = putSchema('base', 'licence', { type: 'object', required: ['key'] }, true);
  assert.deepEqual(
    await estate.listViolations(licenseSchema, { kind: 'pillar.create', record: wholeSecret }),
    [],
  );
});

test('a schema rejects a forced write, but not an automatic one', async () => {
  await using estate = await openEstate(putSchema('web', 'app', PORT, true), create('a', 'app', {}));
  const bad = update('a', 'app', { port: 'x' });
  const message = /app:port must be integer, by the schema in collection web, for 1 minion \(m\/a\)/u;
  await assert.rejects(estate.check(bad), { code: 'unprocessable', message });
  const check = (mutation: Mutation, ...args: Parameters<typeof getCheckEnforcementLevels>) =>
    createWriteCheck(estate.store, estate.references, getCheckEnforcementLevels(...args))([mutation]);
  await assert.rejects(check(bad, 'pillar', { ...WRITE, force: true }), { message });
  await check(bad, 'pillar', { ...WRITE, way: 'emergency' });
  await assert.rejects(estate.check(putMinion('e', ['web'], 'absent')), {
    message: /app is required, but missing/u,
  });
  await check(putMinion('e', ['web'], 'absent'), 'automatic', WRITE);
  await check(
    { kind: 'minion.ruled', master: 'm', id: 'd', expect: undefined, collections: ['web'] },
    'rule',
    WRITE,
  );
});

test('a broken reference cannot be used to slip in an invalid value', async () => {
  await using estate = await openEstate(
    putSchema('base', 'app', PORT),
    create('a', 'app', { port: 'many', x: ref('later') }),
    create('c', 'app', { port: ref('later') }),
  );
  const message = /app:port must be integer/u;
  await assert.rejects(estate.check(create('a', 'later', 1)), { message });
  await assert.rejects(estate.check(update('a', 'app', { port: 'many' })), { message });
  await assert.rejects(estate.check(create('c', 'later', 'many')), { message });
  await estate.check(create('c', 'later', 1));
});

test('a stricter schema, a moved collection and a new environment are checked', async () => {
  await using estate = await openEstate(
    putSchema('eu', 'app', PORT),
    create('a', 'app', { port: 80 }),
    create('c', 'app', { port: 'http' }),
    create('dev', 'app', { port: 'http' }),
  );
  await estate.write(putMaster([]));
  const stricter = putSchema('eu', 'app', { properties: { port: { minimum: 1024 } } });
  await assert.rejects(estate.check(stricter), { message: /app:port must be >= 1024.*\(m\/a\)/u });
  await assert.rejects(estate.check(putCollection('db', 'eu')), { message: /must be integer.*\(m\/c\)/u });
  await assert.rejects(estate.check(putMaster(['dev'])), { message: /must be integer.*m\/b/u });
});

test('validates all values, even when they exceed one batch', async () => {
  const large = (id: string) => create(id, 'app', { port: 'http', text: id.repeat(100 * 1024) });
  await using estate = await openEstate(...Object.keys(MINIONS).map(large));
  assert.deepEqual(await estate.listViolations(putSchema('base', 'app', PORT)), [
    'app:port | base | a,b,c,d',
  ]);
});

test("shows each minion's own grain values, and an inventory affects only its own minion", async () => {
  const putInventory = (id: string, site: string, expect?: 'absent'): Mutation => {
    const facts = { properties: { grains: { site } } };
    return { kind: 'inventory.put', expect, record: { master: 'm', id, facts } };
  };
  await using estate = await openEstate(
    putInventory('a', 'fra', 'absent'),
    putInventory('b', 'ams', 'absent'),
  );
  const listChanges = async (...mutations: Mutation[]) =>
    (await estate.effects(...mutations)).changes
      .map((row) => `${row.minions} ${row.path} ${row.after}`)
      .sort();
  const pillars = [create('web', 'site', ref('colonnade:grains:site')), create('web', 'copy', ref('site'))];
  assert.deepEqual(await listChanges(...pillars), [
    'm/a copy fra',
    'm/a site fra',
    'm/b copy ams',
    'm/b site ams',
  ]);
  await assert.rejects(estate.check(create('db', 'zone', ref('colonnade:grains:site'))), /m\/c/u);
  await estate.write(...pillars);
  assert.deepEqual(await listChanges(putInventory('a', 'lon'), putInventory('b', 'ams')), [
    'm/a copy lon',
    'm/a site lon',
  ]);
});

test('effects are described by the collections that they cover completely', async () => {
  await using estate = await openEstate(
    ...['e', 'f'].map((id) => putMinion(id, ['web'], 'absent')),
    create('a', 'port', 1),
    create('d', 'port', 1),
  );
  const coverage = async (...mutations: Mutation[]) => {
    const { store, references } = estate;
    let getCoverage: CollectionCoverageLookup | undefined;
    const onCoverage = (lookup: CollectionCoverageLookup) => {
      getCoverage = lookup;
    };
    const effects = await findEffects(store, references, mutations, { onCoverage });
    return viewPlanOutcome(effects, { getCoverage })?.coverage;
  };
  const web = { id: 'web', count: 4 };
  const db = { id: 'db', count: 2 };
  assert.deepEqual(await coverage(create('base', 'motd', 1)), [{ all: true }]);
  assert.deepEqual(await coverage(create('eu', 'motd', 1)), [{ collections: [web], others: 0 }]);
  assert.deepEqual(await coverage(create('web', 'motd', 1), create('db', 'motd', 1)), [
    { collections: [web, db], others: 0 },
  ]);
  // One member of web overrides the value, so the effect does not cover web.
  assert.deepEqual(await coverage(create('base', 'port', 2)), [{ collections: [db], others: 2 }]);
  assert.deepEqual(await coverage(create('web', 'port', 2)), [{}]);
  assert.deepEqual(await coverage(create('a', 'motd', 1)), [{}]);
});

test('a lookup secret counts as delivered, but under a path of its own', async () => {
  const name = 'colonnade_secret/db';
  await using estate = await openEstate(
    create('base', 'word', 'old', true),
    create('web', name, ref('word'), true),
  );
  const listRows = async (mutation: Mutation) =>
    (await estate.effects(mutation)).changes
      .map(({ path, after, minions }) => `${path} ${after} ${minions}`)
      .sort();
  assert.deepEqual(await listRows(update('base', 'word', 'new', true)), [`lookup of ${name} new m/a,m/b`]);
  assert.deepEqual(await listRows(update('web', name, ref('word'))), [
    `${name} old m/a,m/b`,
    `lookup of ${name} undefined m/a,m/b`,
  ]);
  await assert.rejects(estate.check(remove('base/word')), /colonnade_secret\/db/u);
});
