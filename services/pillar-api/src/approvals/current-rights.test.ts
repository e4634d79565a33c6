import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildRevocationRecord } from '../auth/revocations.ts';
import { canAuthorStillWrite } from './current-rights.ts';

test('a proposed secret is offered only while its author may write the pillar', async () => {
  const proposal = { author: { tokens: [{ id: 'token', sub: 'ada' }] }, createdAtMs: 0 };
  const address = { tgtType: 'root', tgtId: 'root', pillarenv: 'base', name: 'db' } as const;
  const canWriteWith = (token: object | undefined) =>
    canAuthorStillWrite({ getToken: async () => token } as never, proposal as never, address);
  const editor = { roles: ['editor'], scopedRoles: [] };
  assert.equal(await canWriteWith(editor), true);
  assert.equal(await canWriteWith({ ...editor, roles: ['viewer'] }), false);
  assert.equal(await canWriteWith({ ...editor, createdAtMs: 1, expiresAtMs: 2 }), true);
  // Deleting an admin token first backdates its expiry, and may fail after that.
  assert.equal(await canWriteWith({ ...editor, createdAtMs: 1, expiresAtMs: 1 }), false);
  assert.equal(await canWriteWith(undefined), false);
});

test('an author whose expired sign-in was cleaned up keeps their rights until they are revoked', async () => {
  const held = { roles: ['editor'], scopedRoles: [] };
  const author = { tokens: [{ id: 'swept', sub: 'ada', tick: 0 }], held, issuedAtMs: 1 };
  const address = { tgtType: 'root', tgtId: 'root', pillarenv: 'base', name: 'db' } as const;
  const canWriteWith = (...tokens: { id: string }[]) => {
    const getToken = async (id: string) => tokens.find((token) => token.id === id);
    const store = { getToken, listTokens: async () => [] };
    return canAuthorStillWrite(store as never, { author, createdAtMs: 2 } as never, address);
  };
  assert.equal(await canWriteWith(), true);
  assert.equal(await canWriteWith(buildRevocationRecord({ sub: 'ada' }, 3, 60)), false);
});
