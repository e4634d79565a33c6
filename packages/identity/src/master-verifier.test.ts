import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, masterTokenSubject, masterTokenVerifyOptions } from '@colonnade/contracts';
import { assertMutantsRefused } from '@colonnade/test-support/fuzz';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import { createKmsPublicKeyCache } from './kms-public-key-cache.ts';
import { createMasterVerifier } from './verify.ts';

const nowS = () => Math.floor(Date.now() / 1000);

async function setUp() {
  const { publicKey, privateKey } = await generateKeyPair('EdDSA', { crv: 'Ed25519' });
  const { x } = await exportJWK(publicKey);
  const jwk = { kty: 'OKP', crv: 'Ed25519', x: String(x), kid: 'k1', use: 'sig', alg: 'EdDSA' } as const;
  const fetchKeys = async () => ({
    issuer: 'https://colonnade.example',
    keys: [jwk],
    master_kids: ['k1'],
  });
  const verify = createMasterVerifier({
    findKey: createKmsPublicKeyCache({ fetchKeys }).findMasterKey,
    verifyWorkload: () => assert.fail(),
  });
  const validClaims = {
    iss: masterTokenVerifyOptions.issuer,
    aud: masterTokenVerifyOptions.audience,
    sub: masterTokenSubject('m1'),
    iat: nowS(),
    nbf: nowS(),
    exp: nowS() + 60,
    jti: 'token-1',
  };
  const sign = (claims: Readonly<Record<string, unknown>> = {}, typ: string = masterTokenVerifyOptions.typ) =>
    new SignJWT({ ...validClaims, ...claims })
      .setProtectedHeader({ alg: 'EdDSA', typ, kid: 'k1' })
      .sign(privateKey);
  return { validClaims, sign, check: async (token: string) => verify(token) };
}

test('accepts a master token only if it meets the rules that the KMS and the merger apply', async () => {
  const { validClaims, sign, check } = await setUp();
  assert.equal((await check(await sign())).tokenId, 'token-1');
  assert.equal((await check(await sign({ exp: nowS() - 2 }))).tokenId, 'token-1');
  const invalidTokens = [
    await sign({}, 'JWT'),
    await sign({ iss: 'other' }),
    await sign({ aud: 'other' }),
    await sign({ exp: nowS() - 10 }),
    await sign({ nbf: nowS() + 30 }),
  ];
  for (const claim of Object.keys(validClaims)) invalidTokens.push(await sign({ [claim]: undefined }));
  for (const token of invalidTokens) {
    await assert.rejects(
      check(token),
      (error) => error instanceof ColonnadeError && error.code === 'unauthorized',
    );
  }
});

test('rejects mutations of valid tokens, whatever the change or encoding', async () => {
  const { sign, check } = await setUp();
  await assertMutantsRefused([await sign(), await sign({ sub: masterTokenSubject('m2') })], check, 1000);
});
