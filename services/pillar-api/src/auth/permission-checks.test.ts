import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, type ScopedRole } from '@colonnade/contracts';
import { computeRights } from './authenticate.ts';
import { catchForbiddenError, hasPermissionEverywhere } from './rights.ts';

const tree = {
  getTask: async () => undefined,
  readStates: async () => [],
  listCollections: async () => [],
  getBranch: async () => [],
};

test('a scoped role applies everywhere only if it is limited by nothing but a matching name prefix', () => {
  const canReveal = (scope: Partial<ScopedRole>, name?: string) => {
    const role: ScopedRole = { role: 'secret-reader', name_prefixes: ['shop_'], ...scope };
    return hasPermissionEverywhere(
      computeRights({ roles: [], scopedRoles: [role] }, tree),
      'secret:reveal',
      name,
    );
  };
  assert.equal(canReveal({}, 'shop_db'), true);
  assert.equal(canReveal({}, 'workshop_db'), false);
  assert.equal(canReveal({}), false);
  assert.equal(canReveal({ role: 'editor' }, 'shop_db'), false);
  assert.equal(canReveal({ collections: ['web'] }, 'shop_db'), false);
  assert.equal(canReveal({ tgt_types: ['minion'] }, 'shop_db'), false);
});

test('an outage during a permission check counts as neither a permission nor a refusal', async () => {
  const outage = new ColonnadeError('unavailable', 'the store is down');
  await assert.rejects(
    catchForbiddenError(() => Promise.reject(outage)),
    outage,
  );
});
