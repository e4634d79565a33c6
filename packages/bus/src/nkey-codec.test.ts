import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '@colonnade/test-support/property';
import { createUser, fromSeed, Prefix } from '@nats-io/nkeys';
import { deriveKeysFromSeed } from './nkey.ts';
import { decodeSeed, encodeSeed } from './nkey-codec.ts';

test('the nkeys library reads our seeds, and derives the same public keys', async () => {
  const roles = fc.constantFrom(Prefix.User, Prefix.Account, Prefix.Operator);
  await fc.assert(
    fc.property(roles, fc.uint8Array({ minLength: 32, maxLength: 32 }), (role, seed) => {
      const text = encodeSeed(role, seed);
      assert.deepEqual(decodeSeed(text), { role, seed: Buffer.from(seed) });
      assert.equal(deriveKeysFromSeed(text).publicKey, fromSeed(Buffer.from(text)).getPublicKey());
    }),
    { numRuns: 10 },
  );
});

test("the library's seed is read, but not with a typo, cut short or swapped for its public key", () => {
  const user = createUser();
  const text = Buffer.from(user.getSeed()).toString();
  assert.equal(deriveKeysFromSeed(text).publicKey, user.getPublicKey());
  const mistyped = `${text.slice(0, 9)}${text[9] === 'A' ? 'B' : 'A'}${text.slice(10)}`;
  for (const bad of [mistyped, text.slice(0, -8), user.getPublicKey(), ''])
    assert.throws(() => decodeSeed(bad));
});
