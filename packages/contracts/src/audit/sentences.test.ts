import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatAuditAction } from './sentences.ts';

test("a device's poll is not described as a sign-in", () => {
  const record = { verb: 'create', resource: 'sign-in', name: '', uri: '/sign-in' };
  assert.equal(formatAuditAction({ ...record, kind: 'read', status: 202 }), 'checked a pending sign-in');
  assert.equal(formatAuditAction({ ...record, kind: 'change', status: 201 }), 'signed in');
});
