import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ApiTokenRecord } from '@colonnade/estate-store';
import type { Principal } from './authenticate.ts';
import { findPersonCredentials, isFromIssuer, listOwnApiTokens, resolvePerson } from './person.ts';

function buildToken(sub: string, tick: number, fields: Partial<ApiTokenRecord> = {}): ApiTokenRecord {
  return {
    id: `id-${tick}`,
    hash: '',
    sub,
    tick,
    roles: [],
    scopedRoles: [],
    createdAtMs: 1,
    expiresAtMs: undefined,
    lastUsedAtMs: undefined,
    ...fields,
  };
}

test('a token that is deleted during its request counts as newer than any protection, and not as a sign-in', async () => {
  const principal = { sub: 'ann', tokenId: 'deleted' } as Principal;
  const person = await resolvePerson({ getToken: async () => undefined }, principal);
  assert.deepEqual(person, { tokens: [{ id: 'deleted', sub: 'ann', tick: Number.MAX_SAFE_INTEGER }] });
  assert.equal(isFromIssuer(person.tokens[0]), false);
});

test("a person's API tokens include those whose stored chain of creators stops short of them", () => {
  const createdBy = ({ id, sub, tick }: ApiTokenRecord) => ({ makers: JSON.stringify([{ id, sub, tick }]) });
  const ann = buildToken('ann', 1);
  const child = buildToken('deploy', 2, createdBy(ann));
  const grandchild = buildToken('backup', 3, createdBy(child));
  const unrelated = buildToken('report', 5, createdBy(buildToken('bob', 4)));
  const { apiTokens } = findPersonCredentials('ann', [unrelated, grandchild, child, ann]);
  assert.deepEqual(apiTokens, [ann, child, grandchild]);
});

test("a person's sign-ins follow their account through a rename, but not to another issuer", () => {
  const identity = { kind: 'person', issuer: 'https://id.example', subject: '42' } as const;
  const ann = buildToken('ann', 1, { identity });
  const renamed = buildToken('anna', 2, { identity });
  const stranger = buildToken('bob', 3, { identity: { ...identity, issuer: 'https://other.example' } });
  assert.deepEqual(findPersonCredentials('ann', [ann, renamed, stranger]).signIns, [ann, renamed]);
});

test("a token that is named after part of an address is the person's own, unless it may be a namesake's", () => {
  const signIn = (sub: string, tick: number) =>
    buildToken(sub, tick, { identity: { kind: 'person', issuer: 'https://id.example', subject: `${tick}` } });
  const named = buildToken('token/ann', 2);
  const listOwn = (...tokens: ApiTokenRecord[]) =>
    listOwnApiTokens(findPersonCredentials('ann@a.example', tokens), tokens, true);
  assert.deepEqual(listOwn(signIn('ann@a.example', 1), named), [named]);
  assert.deepEqual(listOwn(signIn('ann@a.example', 1), named, signIn('ann@b.example', 3)), []);
});
