import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { ROOT_KEY_RULE, zSignInSettings } from '@colonnade/contracts';
import { createKeyProof, derivePublicKey } from './key-proof.ts';
import { createSignInCheck, ROOT_KEY_SUB } from './sign-in.ts';

test('accepts a proof only around the time it was created', async () => {
  const key = randomBytes(32);
  const url = 'https://pillars.example';
  const check = createSignInCheck(zSignInSettings.parse({ url, root_public_key: derivePublicKey(key) }));
  const proof = await createKeyProof(key, ROOT_KEY_RULE, url);
  const checkAfter = (minutes: number) =>
    check({ token: proof }, ROOT_KEY_RULE, Date.now() + minutes * 60_000);
  assert.equal((await checkAfter(0)).sub, ROOT_KEY_SUB);
  await assert.rejects(checkAfter(5), /has expired/u);
  await assert.rejects(checkAfter(-120), /wrong or missing "iat"/u);
});
