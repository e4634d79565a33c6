import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { ROOT_KEY_RULE_NAME, zSignInSettings } from '@colonnade/contracts';
import { createKeyProofToken, derivePublicKey } from './key-proof.ts';
import { createSignInVerifier, ROOT_KEY_SUB } from './sign-in.ts';

test('accepts a proof only around the time it was created', async () => {
  const key = randomBytes(32);
  const url = 'https://pillars.example';
  const check = createSignInVerifier(zSignInSettings.parse({ url, root_public_key: derivePublicKey(key) }));
  const proof = await createKeyProofToken(key, ROOT_KEY_RULE_NAME, url);
  const checkAfter = (minutes: number) =>
    check({ token: proof }, ROOT_KEY_RULE_NAME, Date.now() + minutes * 60_000);
  assert.equal((await checkAfter(0)).sub, ROOT_KEY_SUB);
  await assert.rejects(checkAfter(5), /has expired/u);
  await assert.rejects(checkAfter(-120), /wrong or missing "iat"/u);
});
