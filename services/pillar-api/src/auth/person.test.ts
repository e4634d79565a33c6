import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Principal } from './authenticate.ts';
import { isFromIssuer, resolvePerson } from './person.ts';

test('a token that is deleted during its request counts as newer than any protection, and not as a sign-in', async () => {
  const principal = { sub: 'ann', tokenId: 'deleted' } as Principal;
  const person = await resolvePerson({ getToken: async () => undefined }, principal);
  assert.deepEqual(person, { tokens: [{ id: 'deleted', sub: 'ann', tick: Number.MAX_SAFE_INTEGER }] });
  assert.equal(isFromIssuer(person.tokens[0]), false);
});
