import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GRANT_LIFETIME_S, kmsDeleteGrantKey } from '@colonnade/contracts';
import { decodeJwt, SignJWT } from 'jose';
import { createGrantSigner } from './authenticate.ts';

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
