// Checks that read only what a change can affect must find exactly what a pass over the whole estate finds.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { decodeTree, joinOutline, zInventoryFacts } from '@colonnade/contracts';
import {
  type EstateStore,
  findProtectionHits,
  getExplicitCollections,
  HeldError,
  type Mutation,
} from '@colonnade/estate-store';
import {
  buildMinionNameFacts,
  createCollectionTree,
  createOutlineResolver,
  getInventoryGrains,
  limitRuleMemberships,
  matchesRule,
  mergeScopes,
  resolveScopes,
  toLayeredPillarKeys,
} from '@colonnade/merge';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { fc } from '@colonnade/test-support/property';
import { fromPlain } from '@colonnade/value';
import type { CollectionCoverageLookup } from '../src/effects/coverage.ts';
import { findEffects } from '../src/effects/effects.ts';
import { readEstateDiff, readRecordDiff } from '../src/effects/estate-diff.ts';
import { createReferenceCache, type ReferenceCache } from '../src/effects/reference-cache.ts';
import { listReferrers } from '../src/effects/referrers.ts';
import { readPartialSnapshot } from '../src/estate/read-snapshot.ts';
import { draftSchema } from '../src/estate/schema-form.ts';
import { createBrokenReferenceCheck } from '../src/health/broken-references.ts';
import { measurePillarImpact } from '../src/minions/counts.ts';
import { isLookupCollection } from '../src/minions/lookup-collections.ts';
import { parseRule } from '../src/minions/membership/rule.ts';
import { findMinionsGainingRecipes } from '../src/pipeline/checks/recipes.ts';
import { addRuleMembershipChanges } from '../src/pipeline/memberships.ts';
import { createSchemaEngine } from '../src/schemas/schema-engine.ts';
import {
  buildPasswordRecipe,
  createPillar,
  findApprovalFacts,
  openTestEstate,
  putCollection,
  putInventory,
  putMasterEnvs,
  putMinion,
  putProtection,
  toScopeTarget,
} from './narrow-estate.ts';

/** Each collection's parent. A collection can move only below one that is listed before it. */
const PARENTS = { eu: undefined, web: 'eu', shop: 'web', db: undefined, lab: 'db', idle: undefined };
const COLLECTIONS = Object.keys(PARENTS);
const MINIONS = [...'abcdefghij'].map((letter) => `${letter}.example`);
const FULL_PAGE = { after: undefined, limit: 100 };

const schemas = createSchemaEngine({ timeLimitMs: 60_000, waitLimitMs: 60_000 });
after(() => schemas[Symbol.asyncDispose]());

const name = fc.constantFrom('x', 'y', 'z');
const minion = fc.constantFrom(...MINIONS);
const collection = fc.constantFrom(...COLLECTIONS);
const site = fc.constantFrom('fra', 'ams');
const leaf = fc.oneof(
  { weight: 5, arbitrary: fc.nat(2) },
  name.map((target) => ({ '!ref': `${target}:k` })),
  fc.constant({ '!ref': 'colonnade:grains:site' }),
  fc.constantFrom({ '!remove': null }, buildPasswordRecipe()),
);
const write = fc.record({
  scope: fc.oneof(
    { weight: 8, arbitrary: collection },
    { weight: 3, arbitrary: minion },
    fc.constantFrom('base', 'dev'),
  ),
  pillar: fc.oneof(
    {
      weight: 9,
      arbitrary: fc.tuple(
        name,
        fc.option(fc.record({ k: leaf, l: leaf }, { requiredKeys: [] }), { freq: 2 }),
      ),
    },
    fc.tuple(
      fc.constant('colonnade_merge'),
      fc.constantFrom(null, { x: 'deep' }, { '*': { default: 'deep' } }),
    ),
  ),
  movesTo: fc.option(collection, { freq: 2 }),
});
/** No other scope has this name, so a check finds it only by reading the master's environments. */
const writeToEnv = fc.record({
  scope: fc.constant('dev'),
  pillar: fc.tuple(fc.constant('debug'), fc.option(fc.record({ k: leaf }), { freq: 4 })),
  movesTo: fc.constant(null),
});
const rule = fc.oneof(
  fc.constant(undefined),
  site.map((value) => JSON.stringify({ field: 'properties.grains.site', op: 'eq', value })),
  fc.constantFrom('a*', '*').map((pattern) => JSON.stringify({ field: 'minion_id', op: 'glob', pattern })),
);
const otherMutation = fc.oneof(
  fc
    .tuple(minion, fc.shuffledSubarray(COLLECTIONS.slice(0, -1), { maxLength: 2 }))
    .map(([id, ids]) => putMinion(id, ids)),
  fc
    .tuple(minion, fc.option(site, { freq: 3 }))
    .map(([id, siteName]) => putInventory(id, siteName === null ? {} : { site: siteName })),
  fc
    .tuple(fc.constantFrom('db', 'lab'), rule)
    .map(([id, text]): Mutation => ({ kind: 'collection.rule', id, rule: text, expect: undefined })),
  fc.tuple(collection, name, fc.constantFrom('k', 'l')).map(([collectionId, pillarName, key]): Mutation => {
    const record = draftSchema(
      { collectionId, name: pillarName },
      { schema: fromPlain({ required: [key] }) },
    );
    return { kind: 'schema.put', expect: undefined, record };
  }),
  fc.oneof(
    fc.constantFrom(undefined, 'eu', 'web').map((parent) => putCollection('shop', parent)),
    fc.constantFrom(putMasterEnvs([]), putMasterEnvs(['dev'])),
    minion.map((id): Mutation => ({ kind: 'minion.delete', master: 'm', id, expect: undefined })),
  ),
);
const step = fc.tuple(
  fc.uniqueArray(fc.oneof({ weight: 7, arbitrary: write }, writeToEnv), {
    maxLength: 2,
    selector: ({ scope, pillar }) => `${scope} ${pillar[0]}`,
  }),
  fc.option(otherMutation, { freq: 2 }),
);
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

/** Adapts a step to the records that exist. */
async function toMutations(store: EstateStore, [writes, mutation]: Step): Promise<Mutation[]> {
  const exists = async (id: string) => (await store.getMinion('m', id)) !== undefined;
  if (mutation?.kind === 'minion.delete') {
    const minionPillars = await store.pickPillars({ pillarenv: [toScopeTarget(mutation.id).pillarenv] });
    const deletions = minionPillars.map(
      ({ pid }): Mutation => ({ kind: 'pillar.delete', pid, expectTick: undefined }),
    );
    return (await exists(mutation.id)) ? [...deletions, mutation] : [];
  }
  const mutations: Mutation[] = [];
  if (mutation?.kind === 'minion.put' || mutation?.kind === 'inventory.put') {
    const stored = await store[mutation.kind === 'minion.put' ? 'getMinion' : 'getInventory'](
      'm',
      mutation.record.id,
    );
    mutations.push({ ...mutation, expect: stored === undefined ? 'absent' : undefined });
  } else if (mutation?.kind === 'schema.put') {
    mutations.push({ ...mutation, expect: (await store.getSchema(mutation.record.id))?.tick ?? 'absent' });
  } else if (mutation !== null) mutations.push(mutation);
  const find = ({ tgtType, tgtId, pillarenv }: ReturnType<typeof toScopeTarget>, pillarName: string) =>
    store.findPillar(tgtType, tgtId, pillarName, pillarenv);
  for (const { scope, pillar, movesTo } of writes) {
    if (MINIONS.includes(scope) && !(await exists(scope))) continue;
    const creation = createPillar(scope, pillar[0], pillar[1]);
    const { value, isSecret } = creation.record;
    const { pid, tick = 0 } = (await find(toScopeTarget(scope), pillar[0])) ?? {};
    const destination = { ...toScopeTarget(movesTo ?? scope), name: pillar[0] };
    // A second write could take the same place.
    const canMove =
      pillar[1] !== null && writes.length === 1 && (await find(destination, destination.name)) === undefined;
    if (pid === undefined) mutations.push(...(pillar[1] === null ? [] : [creation]));
    else if (canMove)
      mutations.push({ kind: 'pillar.move', pid, expectTick: tick, place: destination, value, isSecret });
    else if (pillar[1] === null) mutations.push({ kind: 'pillar.delete', pid, expectTick: undefined });
    else mutations.push({ kind: 'pillar.update', pid, expectTick: undefined, value, isSecret });
  }
  return mutations;
}

async function describeEffects(store: EstateStore, references: ReferenceCache, mutations: Mutation[]) {
  let getCoverage: CollectionCoverageLookup | undefined;
  const warnings: string[] = [];
  const effects = await findEffects(store, references, mutations, {
    schemas,
    checksAllPillars: true,
    onWarnings: (newWarnings) => warnings.push(...newWarnings.map(({ detail }) => detail)),
    onCoverage(lookup) {
      getCoverage = lookup;
    },
  });
  const formatRows = (rows: readonly { minions: string[] }[], getExtraFields = (_row: never) => ({})) =>
    rows
      .map((row) => toJson({ ...row, minions: row.minions.toSorted(), ...getExtraFields(row as never) }))
      .sort();
  const { affected, changes, broken, misfits = [] } = effects;
  return {
    found: {
      affected,
      changes: formatRows(changes),
      broken: formatRows(broken),
      misfits: formatRows(misfits),
      warnings: warnings.sort(),
    },
    coverage: getCoverage && formatRows(changes, getCoverage),
  };
}

function toJson(value: unknown): string {
  return JSON.stringify(value, (_, member) => (typeof member === 'bigint' ? Number(member) : member));
}

/** Merges every minion's whole pillar, and counts those that have a broken reference. */
async function countBroken(store: EstateStore): Promise<number> {
  const tree = createCollectionTree(
    (await readPartialSnapshot(store, { collections: true })).collections ?? [],
  );
  const envs = ['auto', ...((await store.getMaster('m'))?.envs ?? []).map((env) => `auto,${env}`)];
  let count = 0;
  for (const minionRecord of (await store.listMinions({}, FULL_PAGE)).rows) {
    const grains = getInventoryGrains(await store.getInventory('m', minionRecord.id));
    let problemCount = 0;
    for (const env of envs) {
      const { scopes } = resolveScopes(env, minionRecord, tree);
      const snapshot = await readPartialSnapshot(store, { scopes });
      const keys = toLayeredPillarKeys(mergeScopes(scopes, (scope) => snapshot.scopes.get(scope) ?? []));
      const options = {
        facts: buildMinionNameFacts('m', minionRecord.id),
        grains,
        assumeGenerated: true,
        maxProblems: 100,
      };
      const resolver = createOutlineResolver(
        (pillarName) => keys.find((key) => key.name === pillarName),
        options,
      );
      for (const key of keys) resolver.resolve(key.name);
      problemCount += resolver.problems.length;
    }
    count += Math.min(problemCount, 1);
  }
  return count;
}

/** Evaluates every rule for every minion. */
async function assertMembershipsCurrent(store: EstateStore): Promise<void> {
  const { collections = [] } = await readPartialSnapshot(store, { collections: true });
  for (const minionRecord of (await store.listMinions({}, FULL_PAGE)).rows) {
    const inventory = await store.getInventory('m', minionRecord.id);
    const facts = inventory && decodeTree(zInventoryFacts, inventory.facts);
    const matchingCollections = collections.filter(
      ({ rule }) => rule && matchesRule(parseRule(rule), { ...minionRecord, facts }),
    );
    const ids = matchingCollections.map(({ id }) => id);
    assert.deepEqual(
      minionRecord.byRule ?? [],
      limitRuleMemberships(getExplicitCollections(minionRecord), ids),
    );
  }
}

test('the narrow checks find exactly what the full ones do, while another process writes', async () => {
  await using estate = await openTestEstate();
  const { store } = estate;
  const marker = createPillar('base', 'marker', 1);
  await estate.write([
    putMasterEnvs(['dev'], 'absent'),
    ...Object.entries(PARENTS).map(([id, parent]) => putCollection(id, parent, 'absent')),
    ...MINIONS.map((id, i) => putMinion(id, [COLLECTIONS[i % 5] as string], 'absent')),
    ...MINIONS.map((id) => putInventory(id, { site: 'fra' }, 'absent')),
    ...['x', 'y', 'z'].map((pillarName) => createPillar('base', pillarName, { k: 1 })),
    ...['web', 'idle'].map(putProtection),
    marker,
  ]);
  // Writing the same value to `base` changes nothing, but makes a comparison visit every minion and collection.
  const { pid, value } = marker.record;
  const widening: Mutation = { kind: 'pillar.update', pid, expectTick: undefined, value, isSecret: false };
  const references = createReferenceCache(store);
  const checkReferences = createBrokenReferenceCheck(store, references);
  const seen = new Set<string>();

  for (const sampledStep of await fc.sample(step, { numRuns: getCaseCount(3000) })) {
    const completed = await addRuleMembershipChanges(store, await toMutations(store, sampledStep), {});
    const mutations = [...completed.mutations, ...completed.ruled.mutations];
    if (mutations.length === 0) continue;

    const narrow = await describeEffects(store, references, mutations);
    const full = await describeEffects(store, references, [...mutations, widening]);
    assert.deepEqual(narrow.found, full.found);
    if (narrow.coverage !== undefined) assert.deepEqual(narrow.coverage, full.coverage);
    const { hash } = await findApprovalFacts(store, references, mutations);
    assert.equal(hash, (await findApprovalFacts(store, references, [...mutations, widening])).hash);

    await using view = await store.openView();
    const change = await readEstateDiff(view, mutations);
    const listGains = async (candidate: typeof change, recipeScopes: Pick<Set<string>, 'has'>) =>
      (await Array.fromAsync(findMinionsGainingRecipes(view, candidate, recipeScopes), toJson)).sort();
    const gains = await listGains(change, (await references()).recipeScopes);
    const widened = { ...change, movesScopes: true, envMasters: ['m'] };
    assert.deepEqual(gains, await listGains(widened, { has: () => true }));

    if (mutations.every(({ kind }) => kind.startsWith('pillar.'))) {
      const collections = await store.listCollections();
      const scopes = [...change.pillars.removed, ...change.pillars.added].map(({ pillarenv }) => pillarenv);
      const touched = { scopes, collections: [collections, collections] as const, minions: new Map() };
      const hits = await findProtectionHits(await store.listProtections(), touched, store);
      const trialResult = await estate.write(mutations, true).catch((error: unknown) => error);
      assert.ok(trialResult instanceof HeldError);
      assert.deepEqual(
        trialResult.protections,
        hits.map(({ protection }) => protection.id),
      );
      seen.add(hits.length > 0 ? 'held' : 'not held');
    }

    await estate.write(mutations);
    await assertMembershipsCurrent(store);
    const findings = await checkReferences();
    assert.deepEqual(findings, await createBrokenReferenceCheck(estate.writerStore, references)());
    const broken = await countBroken(store);
    assert.equal(Number(/\d+/u.exec(findings[0]?.problem?.title ?? '') ?? 0), broken);

    seen.add(broken > 0 ? 'broken' : 'healthy');
    if (narrow.found.misfits.length > 0) seen.add('misfits');
    if (mutations.some(({ kind }) => kind === 'pillar.move')) seen.add('moved');
    if (gains.length > 0) seen.add('recipes');
    if (completed.ruled.mutations.length > 0) seen.add('ruled');
    if (narrow.coverage?.some((row) => row.includes('"collections"'))) seen.add('covered');
  }
  assert.deepEqual([...seen].sort(), [
    'broken',
    'covered',
    'healthy',
    'held',
    'misfits',
    'moved',
    'not held',
    'recipes',
    'ruled',
  ]);
});

/** Counts the rows that are read through a store or its views. A list that was returned before is not read again. */
function countRows<T extends object>(source: T, tally: { rows: number; seen: WeakSet<object> }): T {
  const count = (result: unknown): unknown => {
    if (typeof result !== 'object' || result === null || tally.seen.has(result)) return result;
    if ('pages' in result) return countRows(result, tally);
    tally.seen.add(result);
    const rows = 'rows' in result ? result.rows : result;
    tally.rows += Array.isArray(rows) ? rows.length : rows instanceof Map ? rows.size : 1;
    return result;
  };
  async function* countPages(pages: AsyncIterable<unknown>) {
    for await (const page of pages) yield count(page);
  }
  return new Proxy(source, {
    get(target, key) {
      const member: unknown = Reflect.get(target, key);
      if (typeof member !== 'function') return member;
      return (...args: unknown[]) =>
        key === 'pages' ? countPages(member(...args)) : member(...args).then(count);
    },
  });
}

/** Returns the number of rows that each operation reads in an estate with four minions for each role. */
async function measureReads(roles: number): Promise<Record<string, number>> {
  await using estate = await openTestEstate();
  await estate.write([putMasterEnvs([], 'absent'), putCollection('all', undefined, 'absent')]);
  for (let i = 0; i < roles; i++) {
    const members = [...'abcd'].map((letter) => `${letter}.${i}`);
    await estate.write([
      putCollection(`role${i}`, 'all', 'absent'),
      ...members.flatMap((id) => [
        putMinion(id, [`role${i}`], 'absent'),
        putInventory(id, { site: 'fra' }, 'absent'),
      ]),
      createPillar(`role${i}`, `app${i}`, {
        site: { '!ref': 'colonnade:grains:site' },
        password: buildPasswordRecipe(),
      }),
    ]);
  }
  const putSmallMaster = (envs: readonly string[], expect?: 'absent'): Mutation => {
    return { kind: 'master.put', expect, record: { id: 'n', envs, tokenIds: [], onUnknownMinion: 'refuse' } };
  };
  const smallMinion = { master: 'n', id: 'a', collections: ['role0'], registeredBy: 'ann' };
  await estate.write([
    putProtection('all'),
    putSmallMaster([], 'absent'),
    { kind: 'minion.put', expect: 'absent', record: smallMinion },
    createPillar('dev', 'debug', 1),
  ]);
  const tally = { rows: 0, seen: new WeakSet() };
  const store = countRows(estate.store, tally);
  const references = createReferenceCache(store);
  const checkReferences = createBrokenReferenceCheck(store, references);
  const createHealthCheck = (mutation: Mutation) => () => estate.write([mutation]).then(checkReferences);
  const createGainsCheck = (mutation: Mutation) => async () => {
    await using view = await store.openView();
    const change = await readRecordDiff(view, [mutation]);
    return await Array.fromAsync(findMinionsGainingRecipes(view, change, (await references()).recipeScopes));
  };
  const roleWrite = createPillar('role0', 'copy', { '!ref': 'app0:site' });
  const operations = {
    outcome: () => describeEffects(store, references, [roleWrite]),
    proposal: () => findApprovalFacts(store, references, [roleWrite]),
    recipe: createGainsCheck(createPillar('role0', 'word', buildPasswordRecipe())),
    registration: createGainsCheck(putMinion('new.0', ['role0'], 'absent')),
    'health after a role': createHealthCheck(roleWrite),
    'health after a plain value in base': createHealthCheck(createPillar('base', 'motd', 1)),
    'health after an inventory': createHealthCheck(putInventory('a.1', {})),
    'health while a minion is broken': createHealthCheck(createPillar('a.0', 'own', 1)),
    "a master's environments": () => describeEffects(store, references, [putSmallMaster(['dev'])]),
    "health after a master's environments": createHealthCheck(putSmallMaster(['dev'])),
    'health after a new collection': createHealthCheck(putCollection('new', 'all', 'absent')),
    'health after a moved collection': createHealthCheck(putCollection('role2', 'role1')),
  };
  await checkReferences();
  const counts: Record<string, number> = {};
  for (const [operationName, run] of Object.entries(operations)) {
    await store.listCollections();
    tally.rows = 0;
    await run();
    counts[operationName] = tally.rows;
  }
  // These changes have the collections read again, but no other minion.
  for (const name of ['health after a new collection', 'health after a moved collection'])
    counts[name] = (counts[name] ?? 0) - roles;
  return counts;
}

test('a change to one collection, minion or master reads no more rows in a larger estate', async () => {
  const small = await measureReads(3);
  assert.ok(Object.values(small).every((rows) => rows > 0));
  assert.deepEqual(await measureReads(30), small);
});

test('a change of memberships reads none of the lookup secrets that the minion keeps', async () => {
  await using estate = await openTestEstate();
  await estate.write([
    putMasterEnvs([], 'absent'),
    putCollection('all', undefined, 'absent'),
    putCollection('m.secrets', 'all', 'absent'),
    putCollection('web', undefined, 'absent'),
    putMinion('a', ['m.secrets'], 'absent'),
    createPillar('all', 'motd', 1),
    createPillar('web', 'port', 80),
    ...Array.from({ length: 50 }, (_, i) => createPillar('m.secrets', `key${i}`, { '!ref': 'motd' })),
  ]);
  const { recipeScopes } = await createReferenceCache(estate.store)();
  const tally = { rows: 0, seen: new WeakSet() };
  await using view = await countRows(estate.store, tally).openView();
  const change = await readEstateDiff(view, [putMinion('a', ['web', 'm.secrets'])]);
  assert.deepEqual(change.names.toSorted(), ['motd', 'port']);
  assert.deepEqual(await Array.fromAsync(findMinionsGainingRecipes(view, change, recipeScopes)), []);
  const registration = await readRecordDiff(view, [putMinion('new', ['m.secrets'], 'absent')]);
  assert.deepEqual(await Array.fromAsync(findMinionsGainingRecipes(view, registration, recipeScopes)), []);
  assert.ok(tally.rows > 0 && tally.rows < 50, String(tally.rows));
  assert.equal((await readEstateDiff(view, [putMinion('a', ['web'])])).names.length, 52);
});

test('health rechecks all minions after any change to base that can break a reference', async () => {
  await using estate = await openTestEstate();
  const pillars = [
    createPillar('base', 'x', { k: 1 }),
    createPillar('base', 'colonnade_merge', { x: 'deep' }),
  ] as const;
  await estate.write([putMasterEnvs([], 'absent'), putCollection('web', undefined, 'absent')]);
  await estate.write([putMinion('a.example', ['web'], 'absent'), ...pillars]);
  await estate.write([createPillar('web', 'x', { l: 1 }), createPillar('web', 'app', { '!ref': 'x:k' })]);
  const concurrentWrites: Mutation[] = [];
  const openView = async () => {
    if (concurrentWrites.length > 0) await estate.write(concurrentWrites.splice(0));
    return await estate.store.openView();
  };
  const checkReferences = createBrokenReferenceCheck(
    { ...estate.store, openView },
    createReferenceCache(estate.store),
  );
  const writeAndGetTitle = async (mutation: Mutation) => {
    await estate.write([mutation]);
    return (await checkReferences())[0]?.problem?.title;
  };
  const update = ({ record }: (typeof pillars)[0], value = record.value): Mutation => {
    return { kind: 'pillar.update', pid: record.pid, expectTick: undefined, value, isSecret: false };
  };
  const broken = 'References are broken for 1 minion';
  assert.deepEqual(await checkReferences(), []);
  for (const pillar of pillars) {
    assert.equal(await writeAndGetTitle(update(pillar, fromPlain({}))), broken);
    assert.equal(await writeAndGetTitle(update(pillar)), undefined);
  }
  const grainReference = createPillar('base', 'y', { '!ref': 'colonnade:grains:site' });
  assert.equal(await writeAndGetTitle(grainReference), broken);
  assert.equal(await writeAndGetTitle(update(grainReference, fromPlain({}))), undefined);
  // This write lands after the check has read the changed keys, but before it reads the pillars.
  concurrentWrites.push(update(pillars[0], fromPlain({})));
  await writeAndGetTitle(putCollection('db', undefined, 'absent'));
  assert.equal((await checkReferences())[0]?.problem?.title, broken);
});

test('health rechecks the members of MASTER.secrets only after a change that can break a reference', async () => {
  await using estate = await openTestEstate();
  const target = createPillar('m.secrets', 'colonnade_secret/db', 1);
  await estate.write([
    putMasterEnvs([], 'absent'),
    putCollection('m.secrets', undefined, 'absent'),
    ...Array.from({ length: 50 }, (_, i) => putMinion(`${i}.example`, ['m.secrets'], 'absent')),
    ...Array.from({ length: 20 }, (_, i) => createPillar('m.secrets', `colonnade_secret/${i}`, 1)),
    createPillar('0.example', 'dsn', { '!ref': 'colonnade_secret/db' }),
    target,
  ]);
  const tally = { rows: 0, seen: new WeakSet() };
  const checkReferences = createBrokenReferenceCheck(
    countRows(estate.store, tally),
    createReferenceCache(estate.store),
  );
  assert.deepEqual(await checkReferences(), []);
  await estate.write([createPillar('m.secrets', 'colonnade_secret/other', 1)]);
  tally.rows = 0;
  assert.deepEqual(await checkReferences(), []);
  assert.ok(tally.rows < 50, String(tally.rows));

  await estate.write([createPillar('0.example', 'motd', 1)]);
  tally.rows = 0;
  assert.deepEqual(await checkReferences(), []);
  assert.ok(tally.rows < 20, `a change to one minion read ${tally.rows} rows`);
  await estate.write([{ kind: 'pillar.delete', pid: target.record.pid, expectTick: undefined }]);
  assert.equal((await checkReferences())[0]?.problem?.title, 'References are broken for 1 minion');
});

test('health notices the deletion of a lookup secret that was created while it looked', async () => {
  await using estate = await openTestEstate();
  const target = createPillar('m.secrets', 'colonnade_secret/db', 1);
  await estate.write([
    putMasterEnvs([], 'absent'),
    putCollection('m.secrets', undefined, 'absent'),
    putMinion('a.example', ['m.secrets'], 'absent'),
    createPillar('a.example', 'dsn', { '!ref': 'colonnade_secret/db' }),
  ]);
  const lateWrites: Mutation[] = [];
  const openView = async () => {
    if (lateWrites.length > 0) await estate.write(lateWrites.splice(0));
    return await estate.store.openView();
  };
  const store = { ...estate.store, openView };
  const checkReferences = createBrokenReferenceCheck(store, createReferenceCache(store));
  assert.equal((await checkReferences()).length, 1);
  await estate.write([createPillar('a.example', 'motd', 1)]);
  lateWrites.push(target);
  assert.deepEqual(await checkReferences(), []);
  await estate.write([{ kind: 'pillar.delete', pid: target.record.pid, expectTick: undefined }]);
  assert.equal((await checkReferences()).length, 1);
});

test("a pillar's impact reads neither other minions' pillars of that name nor unrelated outlines", async () => {
  await using estate = await openTestEstate();
  const others = Array.from({ length: 50 }, (_, i) => `role${i}`);
  const own = createPillar('web', 'nginx', 1);
  await estate.write([
    putMasterEnvs([], 'absent'),
    ...['web', ...others].map((id) => putCollection(id, undefined, 'absent')),
    putMinion('a.example', ['web'], 'absent'),
    ...others.map((id) => createPillar(id, 'nginx', { '!ref': 'port' })),
    createPillar('a.example', 'nginx', 2),
    own,
  ]);
  const references = createReferenceCache(estate.store);
  const tally = { rows: 0, seen: new WeakSet() };
  const store = countRows(estate.store, tally);
  await store.listCollections();
  tally.rows = 0;
  const pillar = (await store.getPillar(own.record.pid)) ?? assert.fail();
  assert.equal((await measurePillarImpact(store, pillar)).overridden, 1);
  assert.deepEqual((await listReferrers(store, references, 'nginx', FULL_PAGE, () => true)).rows, []);
  assert.ok(tally.rows < 50, String(tally.rows));
  assert.equal((await listReferrers(store, references, 'port', FULL_PAGE, () => true)).rows.length, 50);
});

test('whether a collection holds only hidden pillars is judged from those written since the last view', async () => {
  await using estate = await openTestEstate();
  const createHidden = (key: string): Mutation => {
    const { record } = createPillar('m.secrets', key, 1);
    const value = joinOutline(fromPlain({ $enc: null }), { value: 'text', hidden: true });
    return { kind: 'pillar.create', record: { ...record, value, isSecret: true } };
  };
  const tally = { rows: 0, seen: new WeakSet() };
  const judgeAfter = async (...mutations: Mutation[]) => {
    await estate.write(mutations);
    await using view = await countRows(estate.store, tally).openView();
    const [secrets] = await view.listCollections();
    tally.rows = 0;
    return [await isLookupCollection(view, secrets), tally.rows];
  };
  const secrets = putCollection('m.secrets', undefined, 'absent');
  assert.deepEqual(await judgeAfter(secrets, createHidden('a'), createHidden('b')), [true, 2]);
  assert.deepEqual(await judgeAfter(createHidden('c')), [true, 1]);
  const visible = createPillar('m.secrets', 'motd', 1);
  assert.deepEqual(await judgeAfter(visible), [false, 1]);
  assert.deepEqual(await judgeAfter(createHidden('d')), [false, 2]);
  const deletion: Mutation = { kind: 'pillar.delete', pid: visible.record.pid, expectTick: undefined };
  assert.deepEqual(await judgeAfter(deletion), [true, 1]);
});

test('a view that may be rolled back does not vouch for the pillars up to its tick', async () => {
  await using estate = await openTestEstate();
  await estate.write([putCollection('m.secrets', undefined, 'absent')]);
  await estate.write([createPillar('m.secrets', 'motd', 1)]);
  await using view = await estate.store.openView();
  const [secrets] = await view.listCollections();
  // After a failover, MongoDB gives the tick of a lost write to another one.
  const lost = { clock: view.clock, isUnconfirmed: true, pickPillars: async () => [] };
  assert.equal(await isLookupCollection(lost, secrets), true);
  assert.equal(await isLookupCollection(view, secrets), false);
});
