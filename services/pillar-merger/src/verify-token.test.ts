import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  BRIDGE_AUDIENCE,
  ColonnadeError,
  type ErrorCode,
  IDENTITY_ISSUER,
  JWKS_MAX_AGE_MS,
  type Jwks,
  MASTER_TOKEN_TYP,
  masterTokenSubject,
  WORKLOAD_AUDIENCE,
  WORKLOAD_TOKEN_TYP,
} from '@colonnade/contracts';
import { createKmsPublicKeyCache } from '@colonnade/identity';
import { assertMutantsRefused } from '@colonnade/test-support/fuzz';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import { createMasterTokenVerifier } from './verify-token.ts';

type TokenOverrides = {
  typ?: string;
  kid?: string;
  iss?: string;
  aud?: string;
  sub?: string;
  jti?: string | undefined;
  exp?: number;
  nbf?: number;
};

/** Creates a fake KMS's keys and signs tokens with them. */
async function createKeys() {
  const kids: string[] = [];
  const pairs = new Map<string, Awaited<ReturnType<typeof generateKeyPair>>>();
  let fetches = 0;
  let isDown = false;
  const add = async (kid: string): Promise<void> => {
    kids.push(kid);
    pairs.set(kid, await generateKeyPair('EdDSA', { crv: 'Ed25519', extractable: true }));
  };
  const fetchKeys = async (): Promise<Jwks> => {
    fetches += 1;
    if (isDown) throw new ColonnadeError('unavailable', 'away');
    const jwks = kids.map(async (kid) => {
      const { x } = await exportJWK((pairs.get(kid) ?? assert.fail()).publicKey);
      return { kty: 'OKP', crv: 'Ed25519', x: String(x), kid, use: 'sig', alg: 'EdDSA' } as const;
    });
    const keys = await Promise.all(jwks);
    return { issuer: 'https://colonnade.example', keys, master_kids: [...kids] };
  };
  const sign = async (overrides: TokenOverrides = {}): Promise<string> => {
    const { typ = MASTER_TOKEN_TYP, kid = 'k1', iss = IDENTITY_ISSUER, aud = BRIDGE_AUDIENCE } = overrides;
    const { sub = masterTokenSubject('m1'), exp = Math.floor(Date.now() / 1000) + 60 } = overrides;
    const { nbf = 0 } = overrides;
    const jti = 'jti' in overrides ? overrides.jti : 'token-1';
    const token = new SignJWT(jti === undefined ? {} : { jti })
      .setProtectedHeader({ alg: 'EdDSA', typ, kid })
      .setIssuer(iss)
      .setAudience(aud)
      .setSubject(sub)
      .setIssuedAt()
      .setNotBefore(nbf)
      .setExpirationTime(exp);
    return token.sign((pairs.get(kid) ?? (await generateKeyPair('EdDSA'))).privateKey);
  };
  const setDown = (value: boolean): void => {
    isDown = value;
  };
  const drop = (kid: string): void => void kids.splice(kids.indexOf(kid), 1);
  await add('k1');
  return { drop, add, fetchKeys, sign, fetches: () => fetches, setAway: setDown };
}

const getErrorCode = async (work: Promise<unknown>): Promise<ErrorCode | undefined> =>
  work.then(
    () => undefined,
    (error) => (error as ColonnadeError).code,
  );

test('accepts only a token that the KMS signed for this master', async () => {
  const keys = await createKeys();
  const verify = createMasterTokenVerifier(createKmsPublicKeyCache({ fetchKeys: keys.fetchKeys }));
  assert.deepEqual(await verify(await keys.sign(), 'm1'), { tokenId: 'token-1' });
  const now = Math.floor(Date.now() / 1000);
  const invalidOverrides: TokenOverrides[] = [
    { typ: 'JWT' },
    { nbf: now + 30 },
    { iss: 'someone' },
    { aud: 'crypto-kms' },
    { sub: masterTokenSubject('m2') },
    { sub: 'm1' },
    { jti: undefined },
    { exp: now - 60 },
    { kid: 'unknown' },
  ];
  for (const overrides of invalidOverrides) {
    assert.equal(
      await getErrorCode(verify(await keys.sign(overrides), 'm1')),
      'unauthorized',
      JSON.stringify(overrides),
    );
  }
  for (const text of ['', 'x', 'a.b.c', `${await keys.sign()}x`])
    assert.equal(await getErrorCode(verify(text, 'm1')), 'unauthorized');
});

test('a cached token still expires, and is still valid for only one master', async () => {
  const keys = await createKeys();
  let nowMs = Date.now();
  const verify = createMasterTokenVerifier(
    createKmsPublicKeyCache({ fetchKeys: keys.fetchKeys }),
    () => nowMs,
  );
  const token = await keys.sign({ exp: Math.floor(nowMs / 1000) + 30 });
  await verify(token, 'm1');
  assert.equal(await getErrorCode(verify(token, 'm2')), 'unauthorized');
  nowMs += 60_000;
  assert.equal(await getErrorCode(verify(token, 'm1')), 'unauthorized');
});

test('a new key costs one more fetch, and unknown keys cannot trigger many', async () => {
  const keys = await createKeys();
  const verify = createMasterTokenVerifier(
    createKmsPublicKeyCache({ fetchKeys: keys.fetchKeys, cooldownMs: 0 }),
  );
  await verify(await keys.sign(), 'm1');
  await keys.add('k2');
  await verify(await keys.sign({ kid: 'k2' }), 'm1');
  assert.equal(keys.fetches(), 2);
  const slow = createMasterTokenVerifier(
    createKmsPublicKeyCache({ fetchKeys: keys.fetchKeys, cooldownMs: 60_000 }),
  );
  await slow(await keys.sign(), 'm1');
  const before = keys.fetches();
  for (let i = 0; i < 20; i++)
    assert.equal(await getErrorCode(slow(await keys.sign({ kid: `u${i}` }), 'm1')), 'unauthorized');
  assert.equal(keys.fetches(), before);
});

test('concurrent callers share one fetch of the keys', async () => {
  const keys = await createKeys();
  const verify = createMasterTokenVerifier(createKmsPublicKeyCache({ fetchKeys: keys.fetchKeys }));
  const token = await keys.sign();
  await Promise.all(Array.from({ length: 50 }, () => verify(token, 'm1')));
  assert.equal(keys.fetches(), 1);
});

test('fails with kms_unavailable until the keys are fetched, then works without the KMS', async () => {
  const keys = await createKeys();
  keys.setAway(true);
  const verify = createMasterTokenVerifier(
    createKmsPublicKeyCache({ fetchKeys: keys.fetchKeys, cooldownMs: 0, maxAgeMs: 0 }),
  );
  assert.equal(await getErrorCode(verify(await keys.sign(), 'm1')), 'kms_unavailable');
  keys.setAway(false);
  await verify(await keys.sign(), 'm1');
  keys.setAway(true);
  await verify(await keys.sign({ jti: 'token-2' }), 'm1');
});

test("accepts a master's own identity in place of its token, under its enrollment id, but no other identity", async () => {
  const pair = await generateKeyPair('EdDSA', { crv: 'Ed25519', extractable: true });
  const { x } = await exportJWK(pair.publicKey);
  const jwk = { kty: 'OKP', crv: 'Ed25519', x: String(x), kid: 'w1', use: 'sig', alg: 'EdDSA' } as const;
  const issuer = 'https://colonnade.example';
  const keys = createKmsPublicKeyCache({ fetchKeys: async () => ({ issuer, keys: [jwk], master_kids: [] }) });
  const verify = createMasterTokenVerifier(keys);
  const sign = (workload: object, sub: string, sid?: string) =>
    new SignJWT({ colonnade: workload, ...(sid === undefined ? {} : { sid }) })
      .setProtectedHeader({ alg: 'EdDSA', typ: WORKLOAD_TOKEN_TYP, kid: 'w1' })
      .setIssuer(issuer)
      .setAudience(WORKLOAD_AUDIENCE)
      .setSubject(sub)
      .setJti('jti-of-one-token')
      .setIssuedAt()
      .setNotBefore(0)
      .setExpirationTime('5m')
      .sign(pair.privateKey);
  const master = { kind: 'master', master: 'm1' };
  const sid = 'enrolment-00000001';
  const validToken = await sign(master, masterTokenSubject('m1'), sid);
  assert.deepEqual(await verify(validToken, 'm1'), { tokenId: sid });
  assert.deepEqual(await verify(validToken, 'm1'), { tokenId: sid });
  assert.equal(await getErrorCode(verify(validToken, 'm2')), 'unauthorized');
  const task = { kind: 'task', task: 't1', template: 'deploy', owner: 'ann' };
  for (const invalidToken of [
    await sign(master, masterTokenSubject('m1')),
    await sign(master, masterTokenSubject('m2'), sid),
    await sign(task, 'task:t1', sid),
    await sign({ kind: 'minion', master: 'm1', minion: 'web-1' }, 'minion:m1:web-1', sid),
  ])
    assert.equal(await getErrorCode(verify(invalidToken, 'm1')), 'unauthorized');
});

test('rejects every mutation of a valid token, however it is encoded', async () => {
  const keys = await createKeys();
  const verify = createMasterTokenVerifier(createKmsPublicKeyCache({ fetchKeys: keys.fetchKeys }));
  const genuine = [await keys.sign(), await keys.sign({ sub: masterTokenSubject('m2') })];
  await verify(genuine[0] as string, 'm1');
  await assertMutantsRefused(genuine, (token) => verify(token, 'm1'), 1000);
});

test('a cached token is rejected once its key is removed', async () => {
  const keys = await createKeys();
  let now = 0;
  const verify = createMasterTokenVerifier(
    createKmsPublicKeyCache({ fetchKeys: keys.fetchKeys, nowMs: () => now }),
  );
  const token = await keys.sign();
  await verify(token, 'm1');
  keys.drop('k1');
  await verify(token, 'm1');
  now += JWKS_MAX_AGE_MS + 1;
  assert.equal(await getErrorCode(verify(token, 'm1')), 'unauthorized');
});

test('keys for identities and keys for master tokens are not interchangeable', async () => {
  const pair = await generateKeyPair('EdDSA', { crv: 'Ed25519', extractable: true });
  const { x } = await exportJWK(pair.publicKey);
  const jwk = { kty: 'OKP', crv: 'Ed25519', x: String(x), kid: 'k', use: 'sig', alg: 'EdDSA' } as const;
  const issuer = 'https://colonnade.example';
  const sign = (typ: string, iss: string, aud: string) =>
    new SignJWT({ sid: 'enrolment-00000001', colonnade: { kind: 'master', master: 'm1' } })
      .setProtectedHeader({ alg: 'EdDSA', typ, kid: 'k' })
      .setIssuer(iss)
      .setAudience(aud)
      .setSubject(masterTokenSubject('m1'))
      .setJti('jti-of-one-token')
      .setIssuedAt()
      .setNotBefore(0)
      .setExpirationTime('5m')
      .sign(pair.privateKey);
  const masterToken = await sign(MASTER_TOKEN_TYP, IDENTITY_ISSUER, BRIDGE_AUDIENCE);
  const workloadToken = await sign(WORKLOAD_TOKEN_TYP, issuer, WORKLOAD_AUDIENCE);
  for (const [master_kids, validToken, invalidToken] of [
    [['k'], masterToken, workloadToken],
    [[], workloadToken, masterToken],
  ] as const) {
    const fetchKeys = async () => ({ issuer, keys: [jwk], master_kids: [...master_kids] });
    const verify = createMasterTokenVerifier(createKmsPublicKeyCache({ fetchKeys }));
    assert.equal(await getErrorCode(verify(validToken, 'm1')), undefined);
    assert.equal(await getErrorCode(verify(invalidToken, 'm1')), 'unauthorized');
  }
});
