import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Role, ScopedRole } from '@colonnade/contracts';
import { hasAllRights } from './demotion.ts';

const grant = (roles: Role[], ...scopedRoles: ScopedRole[]) => ({ roles, scopedRoles });
const editorOf = (...collections: string[]): ScopedRole => ({ role: 'editor', collections });

test('a promotion or the same roles keep every right', () => {
  assert.ok(hasAllRights(grant(['admin']), grant(['editor', 'auditor'], editorOf('web'))));
  assert.ok(hasAllRights(grant([], editorOf('web', 'db')), grant([], editorOf('web'))));
  assert.ok(hasAllRights(grant([], editorOf('web')), grant([], { role: 'viewer', collections: ['web'] })));
});

test('a lost role or a narrower scope is a demotion', () => {
  assert.ok(!hasAllRights(grant(['viewer']), grant(['viewer'], editorOf('web'))));
  assert.ok(!hasAllRights(grant([], editorOf('web')), grant([], editorOf('web', 'db'))));
  assert.ok(!hasAllRights(grant([], editorOf('web')), grant(['viewer'])));
  assert.ok(
    !hasAllRights(grant([], { ...editorOf('web'), name_prefixes: ['a'] }), grant([], editorOf('web'))),
  );
});

test('a team role is kept only by a role in that team, or by one that can do as much everywhere', () => {
  const inTeam = (role: ScopedRole['role'], team: string) => ({ ...grant([]), teamRoles: [{ role, team }] });
  assert.ok(hasAllRights(inTeam('editor', 'web'), inTeam('viewer', 'web')));
  assert.ok(hasAllRights(grant(['admin']), inTeam('editor', 'web')));
  // Unlike an estate's editor, a team's editor manages services.
  for (const current of [inTeam('viewer', 'web'), inTeam('editor', 'db'), grant(['editor'])])
    assert.ok(!hasAllRights(current, inTeam('editor', 'web')));
  assert.ok(!hasAllRights(inTeam('editor', 'web'), grant([], editorOf('web'))));
});
