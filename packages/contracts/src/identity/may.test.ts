import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '@colonnade/test-support/property';
import { PERMISSIONS, type Permission } from '../http/roles.ts';
import type { ScopedRole, TeamRole } from '../http/tokens.ts';
import { minionTarget, rootTarget, taskTarget } from '../pillars/pillarenv.ts';
import { createBranchLookup, may, type Place, type Rights, resolveTeamRoles } from './may.ts';
import { zTeams } from './teams.ts';

const TEAMS = zTeams.parse({
  web: { collections: ['web'], minions: ['m1/web-*'], services: ['web-*'], uses: ['agents', 'env:prod'] },
  db: { collections: ['db'], minions: ['*/db-*'], services: ['db-*'] },
});
const PARENTS = { web: 'linux', shop: 'web', db: 'linux', agents: 'monitoring', probes: 'agents' };
const getBranch = createBranchLookup(
  new Map([...Object.entries(PARENTS), ['linux', undefined], ['monitoring', undefined]]),
);
const TEAM_ROLES = ['viewer', 'editor', 'secret-reader'] as const;

const toRights = (teamRoles: readonly TeamRole[], scoped: readonly ScopedRole[] = []): Rights => ({
  estateWide: new Set(),
  scoped,
  teams: resolveTeamRoles(TEAMS, teamRoles),
});
const withAllRolesIn = (team: string) => toRights(TEAM_ROLES.map((role) => ({ role, team })));
const collection = (tgtId: string) => ({ tgtType: 'collection', tgtId }) as const;
const task = (ids: string[], collections: string[] = []) => ({
  ...taskTarget('t'),
  targets: { minions: ids.map((id) => ({ master: 'm1', id })), collections },
});

const READ: Permission[] = ['estate:read'];
const JOIN: Permission[] = [...READ, 'minion:write'];
const OWN: Permission[] = [...JOIN, 'pillar:write', 'secret:reveal'];

/** The permissions of web's members in each place, out of `OWN`. */
const EXPECTED: [Place, Permission[]][] = [
  [rootTarget, READ],
  [{ ...rootTarget, pillarenv: 'prod' }, READ],
  [{ ...rootTarget, pillarenv: 'stage' }, []],
  [{ tgtType: 'root', tgtId: 'root' }, []],
  [collection('web'), OWN],
  [collection('shop'), OWN],
  [collection('linux'), READ],
  [collection('db'), []],
  [collection('absent'), []],
  [collection('agents'), JOIN],
  [{ ...collection('agents'), member: { master: 'm1', id: 'web-1' } }, JOIN],
  [{ ...collection('agents'), member: { master: 'm1', id: 'db-1' } }, READ],
  [collection('monitoring'), READ],
  [collection('probes'), []],
  [{ ...collection('shop'), branch: ['shop', 'db'] }, []],
  [{ ...collection('web'), branch: ['web'], teamBranch: ['linux'] }, []],
  [{ ...collection('agents'), branch: ['agents'], teamBranch: ['monitoring'] }, []],
  [{ ...collection('db'), branch: ['db'], teamBranch: ['web'] }, OWN],
  [minionTarget('web-1', 'm1'), OWN],
  [{ ...minionTarget('web-1', 'm1'), isFormer: true }, []],
  [minionTarget('web-1', 'm2'), []],
  [minionTarget('db-1', 'm1'), []],
  [{ tgtType: 'minion', tgtId: 'web-1' }, []],
  [{ ...minionTarget('web-1', 'm1'), tgtId: 'db-1' }, []],
  [task(['web-1'], ['shop']), OWN],
  [task(['web-1', 'db-1']), []],
  [task(['web-1'], ['agents']), []],
  [task([]), []],
  [taskTarget('t'), []],
  [{ tgtType: 'task_tpl', tgtId: 'deploy' }, READ],
  [{ tgtType: 'task_tpl', tgtId: 'deploy', name: 'version' }, []],
  [{ masterId: 'm1' }, READ],
  [{ masterId: 'm2' }, []],
  [{ service: 'web-chat' }, OWN],
  [{ service: 'db-chat' }, []],
];

const anyPlace = fc.constantFrom(...EXPECTED.map(([place]) => place));
const anyPermission = fc.constantFrom(...PERMISSIONS);
const anyTeamRoles = fc.array(
  fc.record({ role: fc.constantFrom(...TEAM_ROLES), team: fc.constantFrom('web', 'db', 'gone') }),
  { maxLength: 3 },
);
const anyScopedRoles = fc.subarray<ScopedRole>([
  { role: 'editor', collections: ['db'] },
  { role: 'viewer', tgt_types: ['minion'] },
  { role: 'secret-reader', name_prefixes: ['ver'] },
]);

test('a team owns, joins or reads exactly the places that its settings give it', () => {
  for (const [place, expected] of EXPECTED) {
    const granted = OWN.filter((permission) => may(withAllRolesIn('web'), permission, place, getBranch));
    assert.deepEqual(granted, expected, JSON.stringify(place));
  }
});

test("each role has only its own permissions, and none has an admin's or an inventory sender's", () => {
  const listGranted = (role: TeamRole['role'], team = 'web') =>
    PERMISSIONS.filter((permission) =>
      may(toRights([{ role, team }]), permission, collection('web'), getBranch),
    );
  const reads = ['self:read', 'estate:read'];
  assert.deepEqual(listGranted('viewer'), reads);
  assert.deepEqual(listGranted('secret-reader'), [...reads, 'secret:reveal']);
  assert.deepEqual(listGranted('editor'), [
    ...reads,
    'pillar:write',
    'collection:write',
    'minion:write',
    'service:write',
  ]);
  for (const team of ['gone', 'constructor']) assert.deepEqual(listGranted('editor', team), []);
});

test('roles together allow exactly what one of them allows alone', async () => {
  await fc.assert(
    fc.property(
      anyTeamRoles,
      anyScopedRoles,
      anyPermission,
      anyPlace,
      (teamRoles, scoped, permission, place) => {
        const isAllowed = (rights: Rights) => may(rights, permission, place, getBranch);
        const single = [
          ...teamRoles.map((role) => toRights([role])),
          ...scoped.map((role) => toRights([], [role])),
        ];
        assert.equal(isAllowed(toRights(teamRoles, scoped)), single.some(isAllowed));
      },
    ),
    { numRuns: 2000 },
  );
});

test('whoever may change or reveal a place in a team may also read it, and no other team may change it', async () => {
  await fc.assert(
    fc.property(
      anyPlace,
      fc.constantFrom<Permission>('pillar:write', 'secret:reveal'),
      (place, permission) => {
        const owners = ['web', 'db']
          .map(withAllRolesIn)
          .filter((rights) => may(rights, permission, place, getBranch));
        assert.ok(owners.length <= 1);
        for (const owner of owners) assert.ok(may(owner, 'estate:read', place, getBranch));
      },
    ),
    { numRuns: 500 },
  );
});

test('the fields that only teams need make no difference to a scope', async () => {
  const teamFields = { teamBranch: ['db'], isFormer: true, member: { master: 'm1', id: 'db-1' } };
  await fc.assert(
    fc.property(anyScopedRoles, anyPermission, anyPlace, (scoped, permission, place) => {
      const isAllowed = (candidate: Place) => may(toRights([], scoped), permission, candidate, getBranch);
      assert.equal(isAllowed({ ...place, ...teamFields }), isAllowed(place));
    }),
    { numRuns: 1000 },
  );
});

test("a minion's pattern matches its prefix and suffix without letting them overlap", async () => {
  const part = fc.string({ unit: fc.constantFrom('a', 'b'), maxLength: 3 });
  await fc.assert(
    fc.property(part, part, part, part, (prefix, suffix, start, end) => {
      const id = `${start}${end}` || 'a';
      const teams = [{ ...withAllRolesIn('web').teams[0], minions: [`m1/${prefix}*${suffix}`] }];
      const expected = new RegExp(`^${prefix}.*${suffix}$`, 'u').test(id);
      const rights = { ...toRights([]), teams } as Rights;
      assert.equal(may(rights, 'estate:read', minionTarget(id, 'm1'), getBranch), expected);
    }),
    { numRuns: 1000 },
  );
});
