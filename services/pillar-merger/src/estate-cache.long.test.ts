import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, test } from 'node:test';
import {
  ColonnadeError,
  collectionTarget,
  joinOutline,
  minionTarget,
  rootTarget,
  startCall,
} from '@colonnade/contracts';
import {
  digestInventory,
  type EstateReader,
  type EstateSnapshotQuery,
  type EstateStore,
  type Mutation,
  openSqliteReader,
  openSqliteStore,
} from '@colonnade/estate-store';
import { planMerge } from '@colonnade/merge';
import { type TempDir, tempDir } from '@colonnade/test-support/temp';
import { createEstateCache, type EstateCache } from './estate-cache.ts';
import { readReferencedGrains } from './read-grains.ts';

let dir: TempDir;
let store: EstateStore;
const readers: EstateReader[] = [];
const MINIONS = ['web-1', 'web-2', 'db-1'];
const COLLECTIONS = ['c1', 'c2', 'c3', 'c4', 'c5'];

const call = (ms = 5000) => startCall(ms);
const write = async (...mutations: Mutation[]) =>
  (await store.write({ mutations, events: [], by: 'test', atMs: Date.now() })).clock.tick;
const putCollection = (id: string, parentId?: string): Mutation => ({
  kind: 'collection.put',
  expect: undefined,
  record: { id, name: id, parentId, owner: 'ann' },
});
const putMinion = (id: string, collections: string[]): Mutation => ({
  kind: 'minion.put',
  expect: undefined,
  record: { master: 'm1', id, collections, registeredBy: 't' },
});

before(async () => {
  dir = await tempDir('estate-cache');
  store = await openSqliteStore({ path: `${dir.path}/estate.sqlite` });
  await write({
    kind: 'master.put',
    expect: 'absent',
    record: { id: 'm1', envs: [], tokenIds: [], onUnknownMinion: 'refuse' },
  });
  for (const id of COLLECTIONS) await write({ ...putCollection(id), expect: 'absent' } as Mutation);
  for (const id of MINIONS) await write({ ...putMinion(id, []), expect: 'absent' } as Mutation);
});
after(async () => {
  for (const reader of readers) await reader[Symbol.asyncDispose]();
  await store[Symbol.asyncDispose]();
  await dir[Symbol.asyncDispose]();
});

/** Opens a cache on its own connection, and records its queries. */
async function openCache(overrides: Partial<Parameters<typeof createEstateCache>[0]> = {}) {
  const reader = await openSqliteReader({ path: `${dir.path}/estate.sqlite` });
  readers.push(reader);
  const queries: EstateSnapshotQuery[] = [];
  const snapshot = (query: EstateSnapshotQuery) => {
    queries.push(query);
    return reader.snapshot(query);
  };
  const cache = createEstateCache({
    reader: { snapshot },
    mode: 'on',
    maxBytes: 1e6,
    readTimeoutMs: 1000,
    ...overrides,
  });
  return { cache, queries };
}

async function readMergedPillar(cache: EstateCache, minionId: string): Promise<Map<string, unknown>> {
  const request = { master: 'm1', minionId, pillarenv: 'auto', tokenId: undefined };
  const { result } = await cache.read(call(), (view) => planMerge(view, request, 'entitled'));
  assert.equal(result.kind, 'merged');
  if (result.kind !== 'merged') throw new Error('unreachable');
  return new Map([...result.merged].map(([name, { winner }]) => [name, winner.value]));
}

/** Computes the expected pillar directly from the store, without a cache. */
async function computeExpectedPillar(minionId: string): Promise<Map<string, unknown>> {
  const record = await store.getMinion('m1', minionId);
  const branches = await Promise.all((record?.collections ?? []).map((id) => store.getBranch(id)));
  // List each scope once, general ones first, so that a parent never overrides a child in another branch.
  const scopes = new Set([
    'base',
    ...branches.flat().map((collection) => `collection:${collection.id};user:${collection.owner}`),
    `minion_id:${minionId};master:m1`,
  ]);
  const result = new Map<string, unknown>();
  for (const pillarenv of scopes) {
    const page = await store.listPillars(
      { tgtTypes: ['root', 'collection', 'minion'], pillarenv },
      { after: undefined, limit: 500 },
    );
    for (const row of page.rows) result.set(row.name, row.value);
  }
  return result;
}

/** A seeded random number generator, so that failures are reproducible. */
function createSeededRandom(seed: number) {
  let state = seed;
  const roll = (sides: number): number => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor((state / 2 ** 32) * sides);
  };
  const pick = <T>(items: readonly T[]): T => items[roll(items.length)] as T;
  return { roll, pick };
}

test('no merge is stale after any of 1,000 writes, on either of two caches', async () => {
  const { roll, pick } = createSeededRandom(7);
  const caches = [await openCache(), await openCache()];
  const pids: string[] = [];
  const targets = [
    rootTarget,
    ...COLLECTIONS.map((id) => collectionTarget(id, 'ann')),
    ...MINIONS.map((id) => minionTarget(id, 'm1')),
  ];
  const writeRandomChange = async (value: bigint): Promise<void> => {
    const kind = roll(10);
    if (kind < 4 && pids.length > 0) {
      await write({ kind: 'pillar.update', pid: pick(pids), expectTick: undefined, value, isSecret: false });
    } else if (kind < 6) {
      const pid = randomUUID();
      const name = `k${roll(4)}`;
      const createdTick = await write({
        kind: 'pillar.create',
        record: { pid, ...pick(targets), name, value, isSecret: false },
      }).catch(() => 0);
      if (createdTick > 0) pids.push(pid);
    } else if (kind < 7 && pids.length > 5) {
      const [pid] = pids.splice(roll(pids.length), 1);
      await write({ kind: 'pillar.delete', pid: pid as string, expectTick: undefined });
    } else if (kind < 9) {
      // Moving a collection below itself is refused, which leaves the estate unchanged.
      await write(putCollection(pick(COLLECTIONS), roll(4) === 0 ? undefined : pick(COLLECTIONS))).catch(
        () => 0,
      );
    } else {
      const first = pick(COLLECTIONS);
      await write(putMinion(pick(MINIONS), [...new Set([first, pick(COLLECTIONS)])]));
    }
  };
  for (let i = 0; i < 1000; i++) {
    await writeRandomChange(BigInt(i));
    const minionId = pick(MINIONS);
    const expected = await computeExpectedPillar(minionId);
    for (const { cache } of roll(2) === 0 ? caches : caches.toReversed()) {
      assert.deepEqual(await readMergedPillar(cache, minionId), expected, `after write ${i}`);
    }
  }
});

test('without changes a merge costs one read that fetches nothing', async () => {
  const { cache, queries } = await openCache();
  await readMergedPillar(cache, 'web-1');
  queries.length = 0;
  await readMergedPillar(cache, 'web-1');
  assert.equal(queries.length, 1);
  const [{ scopes, masters, minions, collections } = assert.fail()] = queries;
  assert.deepEqual(
    { scopes, masters, minions, collections },
    { scopes: [], masters: [], minions: [], collections: false },
  );
});

test("a minion's first merge needs one read, if its collections are cached", async () => {
  await write(putMinion('web-1', []), putMinion('web-2', []));
  const { cache, queries } = await openCache();
  await readMergedPillar(cache, 'web-1');
  queries.length = 0;
  await readMergedPillar(cache, 'web-2');
  assert.equal(queries.length, 1);
});

test('concurrent merges share a read, and a merge that arrives during a read waits for the next', async () => {
  const { cache, queries } = await openCache();
  await Promise.all(MINIONS.map((id) => readMergedPillar(cache, id)));
  queries.length = 0;
  await Promise.all(Array.from({ length: 50 }, (_, i) => readMergedPillar(cache, MINIONS[i % 3] as string)));
  assert.equal(queries.length, 1);
});

test('a read that began before a write is not used for a merge that began after it', async () => {
  const reader = await openSqliteReader({ path: `${dir.path}/estate.sqlite` });
  readers.push(reader);
  const gate = Promise.withResolvers<void>();
  let reads = 0;
  // The first read returns data from before the write, but finishes after it.
  const snapshot = async (query: EstateSnapshotQuery) => {
    const first = reads++ === 0;
    const result = await reader.snapshot(query);
    if (first) await gate.promise;
    return result;
  };
  const cache = createEstateCache({ reader: { snapshot }, mode: 'on', maxBytes: 1e6, readTimeoutMs: 5000 });
  const early = cache.refresh(call());
  await new Promise(setImmediate);
  await new Promise(setImmediate);
  const tick = await write(putMinion('web-1', []));
  const late = cache.read(call(), (view) => view.minion('m1', 'web-1')?.tick);
  gate.resolve();
  assert.ok((await early).tick < tick);
  assert.equal((await late).result, tick);
});

test('memory is bounded, and a merge larger than the bound still works', async () => {
  const { cache } = await openCache({ maxBytes: 2000 });
  for (let i = 0; i < 50; i++) {
    await cache.read(call(), (view) => view.minion('m1', `unknown-${i}`));
    assert.ok(cache.bytes < 2600, String(cache.bytes));
  }
  const { cache: tiny } = await openCache({ maxBytes: 0 });
  assert.deepEqual(await readMergedPillar(tiny, 'web-1'), await computeExpectedPillar('web-1'));
});

test('with the cache off, everything is read each time', async () => {
  const { cache, queries } = await openCache({ mode: 'off' });
  await readMergedPillar(cache, 'web-1');
  for (let i = 0; i < 3; i++) {
    queries.length = 0;
    await readMergedPillar(cache, 'web-1');
    const last = queries.at(-1);
    assert.equal(last?.since, undefined);
    assert.ok(last?.collections && last.masters.length === 1 && last.minions.length === 1);
    assert.ok(last.scopes.includes('base') && last.scopes.includes('minion_id:web-1;master:m1'));
  }
});

test('reads fail with unavailable while the store is down or too slow, and recover afterward', async () => {
  let mode: 'away' | 'slow' | 'here' = 'away';
  const reader = await openSqliteReader({ path: `${dir.path}/estate.sqlite` });
  readers.push(reader);
  const snapshot = async (query: EstateSnapshotQuery) => {
    if (mode === 'away') throw new ColonnadeError('unavailable', 'away');
    if (mode === 'slow') await new Promise(() => {});
    return reader.snapshot(query);
  };
  const cache = createEstateCache({ reader: { snapshot }, mode: 'on', maxBytes: 1e6, readTimeoutMs: 50 });
  const isUnavailable = (error: unknown) => error instanceof ColonnadeError && error.code === 'unavailable';
  await assert.rejects(readMergedPillar(cache, 'web-1'), isUnavailable);
  mode = 'slow';
  await assert.rejects(readMergedPillar(cache, 'web-1'), isUnavailable);
  mode = 'here';
  assert.deepEqual(await readMergedPillar(cache, 'web-1'), await computeExpectedPillar('web-1'));
});

test('after a restore nothing cached is used', async () => {
  const { cache } = await openCache();
  const before = await cache.read(call(), (view) => view.tree());
  await store[Symbol.asyncDispose]();
  store = await openSqliteStore({ path: `${dir.path}/estate.sqlite`, newIncarnation: true });
  const after = await cache.read(call(), (view) => view.tree());
  assert.notEqual(after.clock.incarnation, before.clock.incarnation);
  assert.notEqual(after.result, before.result);
});

test("an inventory's digest outlasts other writes, but follows each change to the inventory", async () => {
  const { cache, queries } = await openCache();
  const name = { master: 'm1', id: 'new-1' };
  const writeInventory = (hostname: string, expect?: 'absent') =>
    write({ kind: 'inventory.put', expect, record: { ...name, facts: { hostname } } });
  const hasInventory = async (hostname: string) => {
    const digest = digestInventory({ facts: { hostname } });
    return !(await cache.read(call(), (view) => view.lacksInventory('m1', name.id, digest))).result;
  };
  assert.equal(await hasInventory('a'), false);
  await writeInventory('a', 'absent');
  assert.equal(await hasInventory('a'), true);
  await writeInventory('b');
  assert.equal(await hasInventory('a'), false);
  await write({ ...putMinion(name.id, []), expect: 'absent' } as Mutation);
  assert.equal(await hasInventory('b'), true);
  queries.length = 0;
  await write(putMinion('web-1', []));
  assert.equal(await hasInventory('b'), true);
  assert.deepEqual(
    queries.map(({ inventories }) => inventories),
    [undefined],
  );
  await writeInventory('c');
  assert.deepEqual([await hasInventory('b'), await hasInventory('c')], [false, true]);
  await write({ kind: 'minion.delete', ...name, expect: undefined });
  assert.equal(await hasInventory('c'), false);
});

test('an inventory is read only for a pillar that refers to a grain, and again after any write', async () => {
  const { cache, queries } = await openCache();
  const request = { master: 'm1', minionId: 'db-1', pillarenv: 'auto', tokenId: undefined };
  const readMinionGrains = async () => {
    const { result } = await cache.read(call(), (view) => {
      const plan = planMerge(view, request, 'entitled');
      return plan.kind === 'merged' ? readReferencedGrains(view, request, plan.merged) : undefined;
    });
    return result && { ...result };
  };
  const writeInventory = (site: string, expect?: 'absent') => {
    const facts = { properties: { grains: { site, unused: 1n } } };
    return write({ kind: 'inventory.put', expect, record: { master: 'm1', id: 'db-1', facts } });
  };
  const countInventoryReads = () => queries.filter(({ inventories }) => inventories !== undefined).length;
  await writeInventory('fra', 'absent');
  assert.deepEqual([await readMinionGrains(), countInventoryReads()], [undefined, 0]);
  const value = joinOutline({ $enc: null }, { value: { '!ref': 'colonnade:grains:site' }, hidden: false });
  const record = { pid: randomUUID(), ...minionTarget('db-1', 'm1'), name: 'site', value, isSecret: true };
  await write({ kind: 'pillar.create', record });
  assert.deepEqual(
    [await readMinionGrains(), await readMinionGrains(), countInventoryReads()],
    [{ site: 'fra' }, { site: 'fra' }, 1],
  );
  await writeInventory('ams');
  assert.deepEqual(await readMinionGrains(), { site: 'ams' });
});
