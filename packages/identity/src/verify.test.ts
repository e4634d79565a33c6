import assert from 'node:assert/strict';
import { createHmac, generateKeyPairSync, type KeyObject, randomUUID } from 'node:crypto';
import { test } from 'node:test';
import {
  ColonnadeError,
  WORKLOAD_AUDIENCE,
  WORKLOAD_LIFETIME_S,
  WORKLOAD_SKEW_S,
  WORKLOAD_TOKEN_TYP,
} from '@colonnade/contracts';
import { fc } from '@colonnade/test-support/property';
import { SignJWT } from 'jose';
import { createWorkloadVerifier, looksLikeWorkloadToken } from './verify.ts';

const ISSUER = 'https://colonnade.example';
const NOW_S = 1_800_000_000;
const ed25519 = generateKeyPairSync('ed25519');
const p256 = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const KEYS = {
  e1: { alg: 'EdDSA', publicKey: ed25519.publicKey, privateKey: ed25519.privateKey },
  p1: { alg: 'ES256', publicKey: p256.publicKey, privateKey: p256.privateKey },
} as const;

const verify = createWorkloadVerifier({
  keys: { getIssuer: async () => ISSUER, find: async (kid) => KEYS[kid as keyof typeof KEYS] },
  audience: WORKLOAD_AUDIENCE,
  nowMs: () => NOW_S * 1000,
});

const WORKLOAD = { kind: 'task', task: 't1', template: 'deploy', owner: 'ann' };
const CLAIMS = {
  iss: ISSUER,
  sub: 'task:t1',
  aud: WORKLOAD_AUDIENCE,
  jti: randomUUID(),
  iat: NOW_S,
  nbf: NOW_S,
  exp: NOW_S + 60,
  colonnade: WORKLOAD,
};
const HEADER = { alg: 'EdDSA', kid: 'e1', typ: WORKLOAD_TOKEN_TYP };

const sign = (claims: object = {}, header: object = {}, key?: KeyObject): Promise<string> => {
  const fullHeader = { ...HEADER, ...header };
  const defaultKey = KEYS[fullHeader.kid as keyof typeof KEYS]?.privateKey ?? ed25519.privateKey;
  return new SignJWT({ ...CLAIMS, ...claims }).setProtectedHeader(fullHeader).sign(key ?? defaultKey);
};
const text = (value: unknown) => Buffer.from(JSON.stringify(value)).toString('base64url');
const assertRefused = (token: string, label: string) =>
  assert.rejects(verify(token), (error: unknown) => {
    assert.ok(error instanceof ColonnadeError, `${label}: ${error}`);
    assert.equal(error.code, 'unauthorized', `${label}: ${error.message}`);
    // The error must not echo any part of the token.
    for (const part of token.split('.')) assert.ok(part.length < 8 || !error.message.includes(part), label);
    return true;
  });

test('identifies the workload from a token signed with either algorithm', async () => {
  const identity = await verify(await sign());
  assert.deepEqual(identity.workload, WORKLOAD);
  assert.deepEqual([identity.sub, identity.expiresAtMs], ['task:t1', (NOW_S + 60) * 1000]);
  assert.deepEqual((await verify(await sign({}, { alg: 'ES256', kid: 'p1' }))).workload, WORKLOAD);
  assert.equal(looksLikeWorkloadToken(await sign()), true);
  assert.equal(looksLikeWorkloadToken(await sign({}, { typ: 'JWT' })), false);
});

test('accepts only the algorithm of the key, and never a shared secret', async () => {
  const payload = text(CLAIMS);
  await assertRefused(`${text({ ...HEADER, alg: 'none' })}.${payload}.`, 'none');
  for (const alg of ['HS256', 'HS512']) {
    const header = text({ ...HEADER, alg });
    const spki = ed25519.publicKey.export({ format: 'pem', type: 'spki' });
    for (const secret of [spki, JSON.stringify(ed25519.publicKey.export({ format: 'jwk' })), '']) {
      const mac = createHmac(alg === 'HS256' ? 'sha256' : 'sha512', secret).update(`${header}.${payload}`);
      await assertRefused(`${header}.${payload}.${mac.digest('base64url')}`, alg);
    }
  }
  await assertRefused(await sign({}, { alg: 'ES256' }, p256.privateKey), 'the key is for EdDSA');
  await assertRefused(await sign({}, { kid: 'p1' }, ed25519.privateKey), 'the key is for ES256');
  await assertRefused(await sign({}, { kid: 'e2' }), 'unknown key');
  await assertRefused(await sign({}, { kid: undefined }), 'no kid');
  await assertRefused(
    await sign({}, { jwk: ed25519.publicKey.export({ format: 'jwk' }), kid: undefined }),
    'own key',
  );
  await assertRefused(await sign({}, {}, generateKeyPairSync('ed25519').privateKey), 'another key');
});

test('requires every claim to be present, correct and current', async () => {
  for (const claim of Object.keys(CLAIMS))
    await assertRefused(await sign({ [claim]: undefined }), `no ${claim}`);
  for (const aud of ['kubernetes', '', ['kubernetes'], [], 7])
    await assertRefused(await sign({ aud }), `aud ${aud}`);
  await assertRefused(await sign({ iss: `${ISSUER}/` }), 'iss');
  await assertRefused(await sign({}, { typ: 'colonnade-master+jwt' }), 'typ');
  await assertRefused(await sign({}, { typ: undefined }), 'no typ');
  await assertRefused(await sign({ sub: 'task:t2' }), 'the subject of another');
  await assertRefused(await sign({ colonnade: { ...WORKLOAD, task: 't2' } }), 'the workload of another');
  await assertRefused(await sign({ exp: NOW_S - WORKLOAD_SKEW_S - 1 }), 'expired');
  await assertRefused(await sign({ nbf: NOW_S + WORKLOAD_SKEW_S + 1 }), 'not yet');
  await assertRefused(await sign({ iat: NOW_S, exp: NOW_S + WORKLOAD_LIFETIME_S + 1 }), 'too long');
  await verify(await sign({ exp: NOW_S - WORKLOAD_SKEW_S + 1 }));
  await verify(await sign({ nbf: NOW_S + WORKLOAD_SKEW_S }));
  await verify(await sign({ aud: ['kubernetes', WORKLOAD_AUDIENCE] }));
});

test('rejects a token that is truncated, duplicated or padded anywhere', async () => {
  const token = await sign();
  for (let length = 0; length < token.length; length += 1)
    await assertRefused(token.slice(0, length), `cut at ${length}`);
  const segments = token.split('.');
  const doubled = [token + token, `${token}.${token}`, `${token}.`, `.${token}`, `${token}.${segments[2]}`];
  for (const malformedToken of [
    ...doubled,
    segments.toReversed().join('.'),
    `${token} `,
    `${token}\n`,
    `${token}=`,
  ])
    await assertRefused(malformedToken, 'doubled');
  await assertRefused('x'.repeat(100_000), 'long');
});

/** Arbitrary JSON, plus values that tend to break parsers. */
const arbitraryValue = fc.oneof(
  fc.jsonValue(),
  fc.constantFrom('', '0', -1, 1e308, '\u0000', '__proto__', 'task:t1', 'colonnade', null, [], {}, NOW_S),
);

test('rejects arbitrary claim values unless the token is still valid', async () => {
  const field = fc.constantFrom(...Object.keys(CLAIMS), 'sid');
  await fc.assert(
    fc.property(field, arbitraryValue, async (name, value) => {
      const isUnchanged = JSON.stringify((CLAIMS as Record<string, unknown>)[name]) === JSON.stringify(value);
      const token = await sign({ [name]: value });
      const identity = await verify(token).catch((error: unknown) => error as ColonnadeError);
      if (identity instanceof Error)
        return assert.equal(identity.code, 'unauthorized', String(identity.cause));
      // These claims can vary without changing the identity: times within their bounds, IDs and extra audiences.
      assert.ok(
        isUnchanged || ['iat', 'nbf', 'exp', 'jti', 'sid', 'aud'].includes(name),
        `${name}: ${JSON.stringify(value)}`,
      );
      assert.deepEqual(identity.workload, WORKLOAD);
    }),
    { numRuns: 500 },
  );
});

test('never resolves to another workload, whatever its fields contain', async () => {
  const field = fc.constantFrom('kind', 'task', 'template', 'owner', 'master', 'extra');
  await fc.assert(
    fc.property(field, arbitraryValue, async (name, value) => {
      const colonnade = { ...WORKLOAD, [name]: value };
      const identity = await verify(await sign({ colonnade })).catch(
        (error: unknown) => error as ColonnadeError,
      );
      if (identity instanceof Error)
        return assert.equal(identity.code, 'unauthorized', String(identity.cause));
      assert.deepEqual({ ...identity.workload }, colonnade);
      assert.equal(identity.sub, 'task:t1');
    }),
    { numRuns: 300 },
  );
});

test('rejects any change to the header', async () => {
  const field = fc.constantFrom('alg', 'kid', 'typ', 'crit', 'b64', 'jwk', 'jku', 'x5c', 'zip');
  const validToken = await sign();
  const [, payload, signature] = validToken.split('.');
  await fc.assert(
    fc.property(field, arbitraryValue, async (name, value) => {
      const header = { ...HEADER, [name]: value };
      if (JSON.stringify(header) === JSON.stringify(HEADER)) return;
      await assertRefused(`${text(header)}.${payload}.${signature}`, name);
    }),
    { numRuns: 300 },
  );
});

test('rejects a key ID that is not a string, without looking it up', async () => {
  const [, payload, signature] = (await sign()).split('.');
  await assertRefused(`${text({ ...HEADER, kid: [{ toString: false }] })}.${payload}.${signature}`, 'kid');
});

test('rejects arbitrary strings without any other kind of error', async () => {
  const part = fc.oneof(
    fc.string({ unit: 'binary' }),
    fc.base64String(),
    fc.constantFrom('e30', '', text(HEADER)),
  );
  await fc.assert(
    fc.property(fc.array(part, { maxLength: 5 }), async (segments) =>
      assertRefused(segments.join('.'), 'text'),
    ),
    { numRuns: 300 },
  );
});

test('stops accepting a cached token once it expires or its key is removed', async () => {
  const state = { nowMs: NOW_S * 1000, kids: ['e1'] as string[] };
  const cachingVerify = createWorkloadVerifier({
    keys: {
      getIssuer: async () => ISSUER,
      find: async (kid) => (state.kids.includes(kid ?? '') ? KEYS[kid as keyof typeof KEYS] : undefined),
    },
    audience: WORKLOAD_AUDIENCE,
    nowMs: () => state.nowMs,
  });
  const token = await sign();
  for (let i = 0; i < 3; i += 1) assert.equal((await cachingVerify(token)).sub, 'task:t1');
  state.kids = [];
  await assert.rejects(cachingVerify(token), { code: 'unauthorized' });
  state.kids = ['e1'];
  assert.equal((await cachingVerify(token)).sub, 'task:t1');
  state.nowMs = (CLAIMS.exp + WORKLOAD_SKEW_S + 1) * 1000;
  await assert.rejects(cachingVerify(token), { code: 'unauthorized' });
});
