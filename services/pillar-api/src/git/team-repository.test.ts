import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { type EstateStore, type EstateView, type Mutation, openSqliteStore } from '@colonnade/estate-store';
import { putCollection, putMaster, putMinion, writeTick } from '@colonnade/test-support/estate-store/harness';
import { tempDir } from '@colonnade/test-support/temp';
import { computeRights, type Principal } from '../auth/authenticate.ts';
import { findEffects } from '../effects/effects.ts';
import { createReferenceGraph } from '../effects/reference-graph.ts';
import { readOwnedEstate } from './owned-estate.ts';
import { assertNoOverlap } from './ownership.ts';
import { authorizeApplier, authorizePlanner, requireCurrentTeam } from './repository-permissions.ts';

const TRUSTS = [{ ci: 'web', may: 'apply' as const, allow: [] }];

function buildRepository(id: string, ...minions: string[]) {
  return {
    id,
    owner: 'ada',
    owns: [],
    trusts: [],
    team: { name: id, collections: [id], minions, trusts: TRUSTS },
  };
}

async function openStore(stack: AsyncDisposableStack) {
  const file = path.join(stack.use(await tempDir('team-repository')).path, 'estate.sqlite');
  return { store: stack.use(await openSqliteStore({ path: file })) };
}

/** Returns a store whose views count the minions that they return. */
function countMinionReads(store: EstateStore) {
  const counter = { count: 0 };
  const openView = async (): Promise<EstateView> => {
    const view = await store.openView();
    return {
      ...view,
      async *pages(table) {
        for await (const page of view.pages(table)) {
          if (table === 'minions') counter.count += page.length;
          yield page;
        }
      },
      async pickMinions(keys) {
        counter.count += keys.length;
        return await view.pickMinions(keys);
      },
      async pickMinionRange(...range) {
        const minions = await view.pickMinionRange(...range);
        counter.count += minions.length;
        return minions;
      },
    };
  };
  return Object.assign(counter, { openView });
}

test("a team's plan reads only its own minions, even to move a collection", async () => {
  await using stack = new AsyncDisposableStack();
  const { store } = await openStore(stack);
  const collections = [
    putCollection('web'),
    putCollection('shop', { parentId: 'web' }),
    putCollection('edge', { parentId: 'web' }),
  ];
  await writeTick(store, putMaster('m1'), putMaster('m2'), ...collections);
  // More than one page of the team's minions, between those of others.
  for (const prefix of ['db', 'web', 'worker'])
    for (let batch = 0; batch < 6; batch += 1)
      await writeTick(
        store,
        ...Array.from({ length: 90 }, (_, i) => putMinion('m1', `${prefix}-${batch}-${i}`)),
      );
  await writeTick(
    store,
    putMinion('m1', 'a.shop', ['shop']),
    putMinion('m2', 'b.shop'),
    putMinion('m2', 'web-1'),
    putMinion('m2', 'www'),
    putMinion('m2', 'www2'),
  );

  const counted = countMinionReads(store);
  const { minions } = await readOwnedEstate(counted, {
    ...buildRepository('web', 'm1/web-*', '*/*.shop', 'm2/www'),
    ownsSince: 0,
    scopeTicks: [],
  });
  assert.deepEqual(
    [...minions.keys()].filter((key) => !key.startsWith('m1/web-')),
    ['m1/a.shop', 'm2/b.shop', 'm2/www'],
  );
  assert.deepEqual([minions.size, counted.count], [543, 543]);

  counted.count = 0;
  const move: Mutation = { ...putCollection('shop', { parentId: 'edge' }), expect: undefined };
  const { affected } = await findEffects(counted, async () => createReferenceGraph(), [move]);
  assert.deepEqual([affected, counted.count], [1, 1]);
});

test("a team's repository owns its scopes since they last changed, whatever their order", async () => {
  await using stack = new AsyncDisposableStack();
  const { store } = await openStore(stack);
  const put = async (...minions: string[]) =>
    writeTick(store, {
      kind: 'repository.put',
      expect: (await store.getRepository('web'))?.tick ?? 'absent',
      record: buildRepository('web', ...minions),
    });
  await put('m1/web-*');
  const grownAt = await put('m1/web-*', 'm2/*');
  await put('m2/*', 'm1/web-*');
  assert.equal((await store.getRepository('web'))?.ownsSince, grownAt);
  const { getOwnedSince } = await readOwnedEstate(store, await store.getRepository('web'));
  assert.equal(getOwnedSince({ kind: 'collection', id: 'web' }), grownAt);
});

test('a repository stops working when its team loses a scope, but not when it gains one', () => {
  const { team } = buildRepository('web', 'm1/web-*');
  const check = (web: object) =>
    requireCurrentTeam('web', team, {
      web: { collections: [], minions: [], services: [], uses: [], secret_refs: [], ...web },
    });
  check({ collections: ['web', 'shop'], minions: ['m1/web-*', 'm2/*'] });
  assert.throws(() => check({ collections: ['web'] }), /owns m1\/web-\*.*repository set web --team web/u);
  assert.throws(() => check({ minions: ['m1/web-*'] }), /owns web, which/u);
  assert.throws(() => requireCurrentTeam('web', team, {}), /no longer declares/u);
});

test('not even an admin plans or applies the files of a scope that the team has lost', async () => {
  await using stack = new AsyncDisposableStack();
  const { store } = await openStore(stack);
  const admin = { sub: 'ada', ...computeRights({ roles: ['admin'], scopedRoles: [] }, store) } as Principal;
  const repository = { ...buildRepository('web', 'm1/web-*'), ownsSince: 0, scopeTicks: [], tick: 1 };
  const web = { collections: ['web'], minions: [], services: [], uses: [], secret_refs: [] };
  for (const authorize of [authorizePlanner, authorizeApplier])
    assert.throws(() => authorize(admin, repository, { web }), /no longer lists/u);
});

test('repositories overlap if one minion could belong to both', () => {
  const check = (pattern: string, namesOther?: boolean) =>
    assertNoOverlap(buildRepository('web', 'm1/web-*'), [buildRepository('db', pattern)], [], namesOther);
  for (const pattern of ['m1/db-*', 'm2/*', 'm1/web']) check(pattern);
  for (const pattern of ['m*/*-db', 'm1/web-1', '*/w*'])
    assert.throws(() => check(pattern), /web and db overlap/u);
  assert.throws(() => check('m1/*', false), /repository web overlap those of another;/u);
});
