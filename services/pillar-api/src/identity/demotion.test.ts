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
