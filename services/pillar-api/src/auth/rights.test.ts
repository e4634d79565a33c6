import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  ColonnadeError,
  isInScope,
  type ScopedRole,
  type ScopeTarget,
  TGT_TYPES,
} from '@colonnade/contracts';
import type { CollectionRecord } from '@colonnade/estate-store';
import { fc } from '@colonnade/test-support/property';
import { computeRights } from './authenticate.ts';
import { createPermissionFilter, requirePermissionOn } from './rights.ts';

/** The chain a ← b ← c, plus an unrelated z. */
const TREE: readonly CollectionRecord[] = [
  ['a', undefined],
  ['b', 'a'],
  ['c', 'b'],
  ['z', undefined],
].map(([id, parentId]) => ({ id: id as string, name: 'x', parentId, owner: 'ada', tick: 1 }));

const tree = {
  getTask: async () => undefined,
  readStates: async () => [],
  listCollections: async () => TREE,
  async getBranch(id: string) {
    const self = TREE.find((collection) => collection.id === id);
    if (self === undefined) return [];
    const ancestors: readonly CollectionRecord[] =
      self.parentId === undefined ? [] : await this.getBranch(self.parentId);
    return [...ancestors, self];
  },
};

function buildCaller(...scopedRoles: readonly ScopedRole[]) {
  return computeRights({ roles: [], scopedRoles }, tree);
}

const buildTarget = (tgtType: ScopeTarget['tgtType'], tgtId: string, name: string): ScopeTarget => ({
  tgtType,
  tgtId,
  name,
});

test('a scope that names a collection covers its descendants, but not its ancestors or siblings', () => {
  const scope = { role: 'viewer', collections: ['b'] } as const satisfies ScopedRole;
  const isInScopeAt = (id: string, branch: readonly string[]) =>
    isInScope({ ...scope, collections: ['b'] }, 'estate:read', buildTarget('collection', id, 'x'), branch);
  assert.deepEqual(
    [
      isInScopeAt('a', ['a']),
      isInScopeAt('b', ['a', 'b']),
      isInScopeAt('c', ['a', 'b', 'c']),
      isInScopeAt('z', ['z']),
    ],
    [false, true, true, false],
  );
  for (const type of ['root', 'minion', 'task', 'task_tpl'] as const) {
    assert.equal(
      isInScope({ ...scope, collections: ['b'] }, 'estate:read', buildTarget(type, 'b', 'x'), []),
      false,
    );
  }
});

test('a role with name prefixes can read but not write targets that have no name', () => {
  const scope: ScopedRole = { role: 'editor', name_prefixes: ['app_', 'web'] };
  const isAllowed = (permission: 'estate:read' | 'minion:write', target: ScopeTarget) =>
    isInScope(scope, permission, target, []);
  assert.equal(isAllowed('estate:read', buildTarget('root', 'root', 'app_x')), true);
  assert.equal(isAllowed('estate:read', buildTarget('root', 'root', 'App_x')), false);
  assert.equal(isAllowed('estate:read', { tgtType: 'minion', tgtId: 'm' }), true);
  assert.equal(isAllowed('minion:write', { tgtType: 'minion', tgtId: 'm' }), false);
});

const anyTarget = fc.record({
  tgtType: fc.constantFrom(...TGT_TYPES),
  tgtId: fc.constantFrom('a', 'b', 'c', 'z', 'new'),
  name: fc.constantFrom('app_x', 'web', 'other'),
});
const anyRole = fc.record(
  {
    role: fc.constantFrom('viewer' as const, 'editor' as const, 'secret-reader' as const),
    tgt_types: fc.subarray([...TGT_TYPES], { minLength: 1 }),
    collections: fc.subarray(['a', 'b', 'c', 'z'], { minLength: 1 }),
    name_prefixes: fc.subarray(['app', 'w', 'o'], { minLength: 1 }),
  },
  { requiredKeys: ['role'] },
);

test('checking one target agrees with filtering a list, and adding a role never removes access', async () => {
  await fc.assert(
    fc.property(fc.array(anyRole, { maxLength: 3 }), anyTarget, async (roles, target) => {
      for (const permission of ['estate:read', 'pillar:write', 'secret:reveal', 'token:write'] as const) {
        const caller = buildCaller(...(roles as ScopedRole[]));
        const isAllowed = await requirePermissionOn(caller, permission, target).then(
          () => true,
          (error) => {
            assert.equal((error as ColonnadeError).code, 'forbidden');
            return false;
          },
        );
        assert.equal((await createPermissionFilter(caller, permission))(target), isAllowed);
        const widerCaller = buildCaller(...(roles as ScopedRole[]), { role: 'viewer', tgt_types: ['root'] });
        if (isAllowed) await requirePermissionOn(widerCaller, permission, target);
        const hasPermission = roles.some((role) =>
          computeRights({ roles: [role.role], scopedRoles: [] }, tree).permissions.has(permission),
        );
        if (!hasPermission) assert.equal(isAllowed, false);
      }
    }),
    { numRuns: 500 },
  );
});

test('a role for the whole estate never reads the collection tree', async () => {
  const brokenTree = {
    ...tree,
    getBranch: () => Promise.reject(new ColonnadeError('unavailable', 'away')),
    listCollections: () => Promise.reject(new ColonnadeError('unavailable', 'away')),
  };
  const estateEditor = computeRights(
    { roles: ['editor'], scopedRoles: [{ role: 'viewer', collections: ['a'] }] },
    brokenTree,
  );
  await requirePermissionOn(estateEditor, 'pillar:write', buildTarget('collection', 'z', 'x'));
  assert.equal(
    (await createPermissionFilter(estateEditor, 'estate:read'))(buildTarget('collection', 'z', 'x')),
    true,
  );
});
