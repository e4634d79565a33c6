import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { BOOTSTRAP_SUB, GRANT_LIFETIME_S, kmsDeleteGrantKey, MASTER_TOKEN_TYP } from '@colonnade/contracts';
import { openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import { decodeJwt, SignJWT } from 'jose';
import { generateToken, type TokenDraft } from './api-token.ts';
import {
  type AuthenticationDeps,
  authenticate,
  authenticateCookie,
  createGrantSigner,
} from './authenticate.ts';

async function openFixture() {
  const resources = new AsyncDisposableStack();
  const dir = resources.use(await tempDir('authenticate'));
  const store = resources.use(await openSqliteStore({ path: path.join(dir.path, 'estate.db') }));
  const deps: AuthenticationDeps = {
    store,
    oidc: undefined,
    workloads: { authenticate: async () => undefined },
    recordUse() {},
    isBootstrapRetired: false,
  };
  const addToken = async (id: string, fields: Partial<TokenDraft>) => {
    const { token, record } = generateToken(id, {
      sub: 'ann',
      roles: ['viewer'],
      scopedRoles: [],
      createdAtMs: 1,
      expiresAtMs: undefined,
      ...fields,
    });
    await store.write({
      atMs: 1,
      by: 'test',
      mutations: [{ kind: 'token.put', expect: 'absent', record }],
      events: [],
    });
    return token;
  };
  return { deps, addToken, [Symbol.asyncDispose]: () => resources.disposeAsync() };
}

test("the console's sign-in expires with its API token, even for a request that is already running", async () => {
  await using fixture = await openFixture();
  await fixture.addToken('parent00', { expiresAtMs: 1000 });
  const cookie = await fixture.addToken('signin00', { parentId: 'parent00' });
  const principal = await authenticateCookie(fixture.deps, cookie, 999);
  assert.equal(principal.tokenId, 'parent00');
  await assert.rejects(authenticateCookie(fixture.deps, cookie, 1000), { code: 'unauthorized' });
  await assert.rejects(principal.renew(), { code: 'unauthorized' });
});

test('a refusal names an expired token and its sign-in, but not a token whose secret was wrong', async () => {
  await using fixture = await openFixture();
  const token = await fixture.addToken('parent00', { expiresAtMs: 1000 });
  const cookie = await fixture.addToken('signin00', { parentId: 'parent00' });
  const send = (text: string) => authenticate(fixture.deps, { authorization: `Bearer ${text}` }, 1000);
  await assert.rejects(send(token), { code: 'unauthorized', tokenId: 'parent00' });
  await assert.rejects(send(cookie), { tokenId: 'parent00', signInId: 'signin00' });
  await assert.rejects(send(`col_parent00_${'a'.repeat(43)}`), { code: 'unauthorized', tokenId: undefined });
});

test("retiring the bootstrap token ends the console's sign-ins that came from it", async () => {
  await using fixture = await openFixture();
  await fixture.addToken('parent00', { sub: BOOTSTRAP_SUB });
  const cookie = await fixture.addToken('signin00', { sub: BOOTSTRAP_SUB, parentId: 'parent00' });
  assert.equal((await authenticateCookie(fixture.deps, cookie, 2)).sub, BOOTSTRAP_SUB);
  await assert.rejects(authenticateCookie({ ...fixture.deps, isBootstrapRetired: true }, cookie, 2), {
    code: 'unauthorized',
  });
});

test("a master's token, and any other JWT while there is no issuer, is refused with its own next step", async () => {
  await using fixture = await openFixture();
  const sign = (typ: string) =>
    new SignJWT().setProtectedHeader({ alg: 'HS256', typ }).sign(Buffer.alloc(32));
  for (const [token, message] of [
    [await sign(MASTER_TOKEN_TYP), /only works on the bridge/u],
    [await sign('JWT'), /set OIDC_ISSUER/u],
    ['a.b.c', /set OIDC_ISSUER/u],
  ] as const) {
    const headers = { authorization: `Bearer ${token}` };
    await assert.rejects(authenticate(fixture.deps, headers, 2), { code: 'unauthorized', message });
  }
});

test('a grant has the exact lifetime even if the clock ticks over to the next second during signing', async (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: 1_800_000_000_999 });
  const { setExpirationTime } = SignJWT.prototype;
  t.mock.method(SignJWT.prototype, 'setExpirationTime', function (this: SignJWT, expiry: number | string) {
    t.mock.timers.tick(1);
    return setExpirationTime.call(this, expiry);
  });
  const message = { token_id: 'abcdefgh' };
  const { grant } = await createGrantSigner({ token: 'any', tokenId: 'abcdefgh', sub: 'ann' })(
    kmsDeleteGrantKey,
    message,
  );
  const { iat = 0, exp = 0 } = decodeJwt(grant);
  assert.equal(exp - iat, GRANT_LIFETIME_S);
});
