// Histories with gaps, as retention and early releases leave them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { may, minionTarget, type SignInSettings, type Team, taskTarget, zTeams } from '@colonnade/contracts';
import type { EstateStore, PillarVersion } from '@colonnade/estate-store';
import { computeRights } from './authenticate.ts';
import { listCollectionHolders } from './collection-holders.ts';
import { createPastTargetLocator } from './past-targets.ts';

const createState = (parentId: string, tick: number, end?: { tick: number; isDeleted: boolean }) => ({
  record: { parentId, tick },
  end,
});
const createVersion = (op: string, tick: number, tgtId = 'cache') =>
  ({ pid: 'p', op, tick, tgtType: 'collection', tgtId }) as PillarVersion;

const asViewerOf = (id: string, store: EstateStore) =>
  computeRights({ roles: [], scopedRoles: [{ role: 'viewer', collections: [id] }] }, store);

/** Returns the parent that counts for a version that was written in `cache` at tick 2. */
async function findParent(states: readonly object[], ...later: PillarVersion[]) {
  const first = createVersion('create', 2);
  const store = {
    readStates: async (_table: string, id: string) => (id === 'cache' ? states : []),
    listVersions: async (_pid: string, { after = 0, limit }: { after?: number; limit: number }) =>
      [first, ...later].filter(({ tick }) => tick > after).slice(0, limit),
  } as unknown as EstateStore;
  const past = createPastTargetLocator(store, asViewerOf('db', store));
  return (await past.locateVersion(first)).branch?.find((id) => id !== 'cache');
}

test('a pillar that stayed in its collection keeps its history across a gap', async () => {
  assert.equal(await findParent([createState('db', 5)], createVersion('update', 3)), 'db');
  const states = [createState('db', 5, { tick: 7, isDeleted: true }), createState('vendor', 8)];
  assert.equal(await findParent(states, createVersion('delete', 6)), 'db');
});

test('a pillar that left before a gap ended belongs to no parent', async () => {
  const current = createState('vendor', 8);
  for (const states of [[current], [createState('db', 1, { tick: 4, isDeleted: false }), current]]) {
    assert.equal(
      await findParent(states, createVersion('delete', 3), createVersion('restore', 9)),
      undefined,
    );
    assert.equal(await findParent(states, createVersion('move', 3, 'other')), undefined);
  }
});

test('a pillar that was deleted in the same tick as its collection belongs to that collection', async () => {
  const states = [createState('db', 3, { tick: 4, isDeleted: true }), createState('vendor', 5)];
  assert.equal(await findParent(states, createVersion('delete', 4)), 'db');
});

test('a departure counts wherever it falls in a long history', async () => {
  const states = [createState('vendor', 900)];
  for (const length of [98, 99, 250]) {
    const updates = Array.from({ length }, (_, index) => createVersion('update', 3 + index));
    assert.equal(await findParent(states, ...updates), 'vendor');
    assert.equal(await findParent(states, ...updates, createVersion('move', 800, 'other')), undefined);
  }
});

test('roles from an issuer that name an ID cover a deleted collection unless another parent has the ID now', async () => {
  const deleted = createState('db', 1, { tick: 4, isDeleted: true });
  const locate = async (signInTick: number, ...successors: object[]) => {
    const store = {
      readStates: async (_table: string, id: string) => (id === 'cache' ? [deleted, ...successors] : []),
      getToken: async () => ({ tick: signInTick, identity: {} }),
    } as unknown as EstateStore;
    const locator = createPastTargetLocator(store, { ...asViewerOf('cache', store), tokenId: 'sign-in' });
    return (await locator.locateVersion(createVersion('create', 2))).branch;
  };
  assert.deepEqual(await locate(9), ['cache', 'db']);
  assert.deepEqual(await locate(9, createState('db', 5)), ['cache', 'db']);
  assert.deepEqual(await locate(9, createState('vendor', 5)), ['db']);
  assert.deepEqual(await locate(3, createState('vendor', 5)), ['cache', 'db']);
});

test('a role in the settings covers a deleted collection by its ID only if it did so at the deletion', async () => {
  const viewer = { role: 'viewer', collections: ['cache'] };
  const teams = zTeams.parse({ old: { collections: ['cache'] } });
  const settings = {
    teams,
    people: { roles: [{ ...viewer, group: 'old' }] },
    ci: [{ name: 'old', roles: [viewer] }],
  } as unknown as SignInSettings;
  const holders = listCollectionHolders('cache', settings);
  const states = [{ ...createState('db', 1, { tick: 4, isDeleted: true }), holders }, createState('db', 5)];
  const store = {
    readStates: async (_table: string, id: string) => (id === 'cache' ? states : []),
    getToken: async () => ({ tick: 9, identity: {} }),
  } as unknown as EstateStore;
  const canRead = async (caller: Parameters<typeof createPastTargetLocator>[1]) => {
    const place = await createPastTargetLocator(store, { ...caller, tokenId: 'sign-in' }).locateVersion(
      createVersion('create', 2),
    );
    return may(caller.access, 'estate:read', place, (id) => [id]);
  };
  const job = { kind: 'ci', issuer: '', subject: '' } as const;
  for (const name of ['old', 'new']) {
    const teamRoles = [{ role: 'viewer', team: name }] as const;
    const member = computeRights({ roles: [], scopedRoles: [], teamRoles }, store, {
      [name]: teams.old as Team,
    });
    const answers = [
      await canRead({ ...asViewerOf('cache', store), groups: [name] }),
      await canRead({ ...asViewerOf('cache', store), identity: job, sub: `ci/${name}` }),
      await canRead(member),
    ];
    assert.deepEqual(answers, Array(3).fill(name === 'old'), name);
  }
  const promoted = computeRights({ roles: [], scopedRoles: [{ ...viewer, role: 'secret-reader' }] }, store);
  assert.equal(await canRead({ ...promoted, groups: ['old', 'new'] }), false);
});

test("a team's task doesn't bring it the pillars of an earlier task with the same ID", async () => {
  const task = { id: 't1', createdAtMs: 50, minions: [{ master: 'm1', id: 'web-1' }], collections: [] };
  const store = { getTask: async () => task, readStates: async () => [] } as unknown as EstateStore;
  const teamRoles = [{ role: 'viewer', team: 'web' }] as const;
  const teams = zTeams.parse({ web: { minions: ['m1/web-*'] } });
  const member = { ...computeRights({ roles: [], scopedRoles: [], teamRoles }, store, teams), sub: 'dev' };
  const canRead = async (updatedAtMs: number) => {
    const version = { ...createVersion('create', 2), ...taskTarget(task.id), updatedAtMs };
    const place = await createPastTargetLocator(store, member).locateVersion(version);
    return may(member.access, 'estate:read', place, (id) => [id]);
  };
  assert.deepEqual([await canRead(49), await canRead(50)], [false, true]);
});

test("a team keeps a minion's history across a gap only for a pillar that stayed on the minion", async () => {
  const onMaster = (master: string, op: string, tick: number) => ({
    ...createVersion(op, tick),
    ...minionTarget('web-1', master),
  });
  const isFormer = async (...later: PillarVersion[]) => {
    const store = {
      readStates: async () => [{ record: { tick: 8 } }],
      listVersions: async () => [onMaster('m1', 'create', 2), ...later],
    } as unknown as EstateStore;
    const teamRoles = [{ role: 'viewer', team: 'web' }] as const;
    const member = computeRights({ roles: [], scopedRoles: [], teamRoles }, store, zTeams.parse({ web: {} }));
    return (await createPastTargetLocator(store, member).locateVersion(onMaster('m1', 'create', 2))).isFormer;
  };
  assert.equal(await isFormer(onMaster('m1', 'update', 3)), false);
  for (const departure of [onMaster('m1', 'delete', 3), onMaster('m2', 'move', 3)])
    assert.equal(await isFormer(departure), true);
});
