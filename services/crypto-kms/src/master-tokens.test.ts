import assert from 'node:assert/strict';
import {
  createHmac,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  sign as signBytes,
} from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { BRIDGE_AUDIENCE, ColonnadeError, IDENTITY_ISSUER, MASTER_TOKEN_TYP } from '@colonnade/contracts';
import { TOKEN_EXTENSION_S } from '@colonnade/identity';
import { createFolderState } from '@colonnade/keyring';
import { type JWTPayload, SignJWT } from 'jose';
import {
  createMasterTokenService,
  type IdentityKeys,
  loadIdentityKeys,
  type MasterTokenService,
} from './master-tokens.ts';
import { openRevocationStore, type RevocationStore } from './spent-tokens.ts';

/** None of these tests use a workload identity. */
const noIdentity = () => assert.fail();

let dir: string;
let keys: IdentityKeys;
let revocations: RevocationStore;
let tokens: MasterTokenService;
let now = 1_800_000_000;

before(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'colonnade-tokens-'));
  const state = path.join(dir, 'state');
  revocations = await openRevocationStore(createFolderState(state), () => now);
  keys = await loadIdentityKeys(createFolderState(state));
  tokens = createMasterTokenService(keys, revocations, () => now, noIdentity);
});
after(() => rm(dir, { recursive: true }));

const buildClaims = (): JWTPayload => ({
  iss: IDENTITY_ISSUER,
  sub: 'master:m1',
  aud: BRIDGE_AUDIENCE,
  iat: now,
  nbf: now,
  exp: now + 60,
  jti: 'c0ffee00-0000-4000-8000-000000000000',
});

function sign(overrides: { claims?: JWTPayload; header?: object; key?: KeyObject } = {}): Promise<string> {
  const header = { alg: 'EdDSA', typ: MASTER_TOKEN_TYP, kid: keys.active.kid, ...overrides.header };
  return new SignJWT({ ...buildClaims(), ...overrides.claims })
    .setProtectedHeader(header)
    .sign(overrides.key ?? keys.active.privateKey);
}

const b64 = (data: object | string) =>
  Buffer.from(typeof data === 'string' ? data : JSON.stringify(data)).toString('base64url');

/** Signs tokens that the library would refuse to sign. */
function signByHand(header: object): string {
  const head = `${b64({ alg: 'EdDSA', typ: MASTER_TOKEN_TYP, kid: keys.active.kid, ...header })}.${b64(buildClaims())}`;
  return `${head}.${signBytes(null, Buffer.from(head), keys.active.privateKey).toString('base64url')}`;
}

async function tryVerify(token: string, master = 'm1'): Promise<string> {
  try {
    await tokens.verify(token, master);
    return 'good';
  } catch (error) {
    assert.ok(error instanceof ColonnadeError);
    assert.equal(error.code, 'unauthorized');
    return error.message.replace("the master's token ", '');
  }
}

test('accepts an issued token repeatedly, and only for its own master', async () => {
  const { token } = await tokens.issue('m1', 60);
  assert.equal(await tryVerify(token), 'good');
  assert.equal(await tryVerify(token), 'good');
  assert.equal(await tryVerify(signByHand({})), 'good');
  assert.equal(await tryVerify(token, 'm2'), "is another master's");
  assert.equal(await tryVerify(token, 'M1'), "is another master's");
});

describe('refuses a forged or invalid token', () => {
  const hmac = (secret: string | Buffer) => {
    const head = `${b64({ alg: 'HS256', typ: MASTER_TOKEN_TYP, kid: keys.active.kid })}.${b64(buildClaims())}`;
    return `${head}.${createHmac('sha256', secret).update(head).digest('base64url')}`;
  };
  const publicKey = () => createPublicKey(keys.active.privateKey);
  const table: [string, () => Promise<string> | string, RegExp][] = [
    [
      'alg none',
      () => `${b64({ alg: 'none', typ: MASTER_TOKEN_TYP })}.${b64(buildClaims())}.`,
      /not a token/u,
    ],
    [
      'HMAC with the public key as PEM',
      () => hmac(publicKey().export({ format: 'pem', type: 'spki' })),
      /not a token/u,
    ],
    [
      'HMAC with the public key itself',
      () => hmac((keys.jwks.keys[0] as { x?: string }).x as string),
      /not a token/u,
    ],
    [
      'another key under our kid',
      () => sign({ key: generateKeyPairSync('ed25519').privateKey }),
      /not a token/u,
    ],
    ['another kid', () => sign({ header: { kid: 'x' } }), /unknown key/u],
    ['no kid', () => sign({ header: { kid: undefined } }), /unknown key/u],
    [
      'a key of its own in the header',
      () => sign({ header: { kid: 'x', jwk: keys.jwks.keys[0] } }),
      /unknown key/u,
    ],
    ['another typ', () => sign({ header: { typ: 'JWT' } }), /"typ"/u],
    ['no typ', () => sign({ header: { typ: undefined } }), /"typ"/u],
    ['a critical header nobody knows', () => signByHand({ crit: ['x'], x: 1 }), /not a token/u],
    [
      'two claims sets, one after the other',
      () => signByHand({}).replace(/\.[^.]*\./u, (part) => `${part.slice(0, -1)}${part.slice(1)}`),
      /not a token/u,
    ],
    ['another issuer', () => sign({ claims: { iss: 'x' } }), /"iss"/u],
    ['another audience', () => sign({ claims: { aud: 'crypto-kms' } }), /"aud"/u],
    ['no audience', () => sign({ claims: { aud: undefined } }), /"aud"/u],
    ['no expiry', () => sign({ claims: { exp: undefined } }), /"exp"/u],
    ['no jti', () => sign({ claims: { jti: undefined } }), /"jti"/u],
    ['expired', () => sign({ claims: { exp: now - 6 } }), /expired/u],
    ['not valid yet', () => sign({ claims: { nbf: now + 60 } }), /"nbf"/u],
    ['another kind of subject', () => sign({ claims: { sub: 'minion:m1' } }), /another master's/u],
    ['a subject with a suffix', () => sign({ claims: { sub: 'master:m1:x' } }), /another master's/u],
    ['a jti that is a path', () => sign({ claims: { jti: '../identity-key.json' } }), /revoked/u],
    ['truncated', async () => (await sign()).slice(0, -1), /not a token/u],
    [
      'without its signature',
      async () => `${(await sign()).split('.').slice(0, 2).join('.')}.`,
      /not a token/u,
    ],
    ['doubled', async () => `${await sign()}.${await sign()}`, /not a token/u],
    ['with white space', async () => ` ${await sign()}`, /not a token/u],
    [
      'the claims of another',
      async () => {
        const a = (await sign()).split('.');
        const b = (await sign({ claims: { sub: 'master:m2' } })).split('.');
        return [a[0], b[1], a[2]].join('.');
      },
      /not a token/u,
    ],
    ['empty', () => '', /not a token/u],
  ];
  for (const [name, buildToken, message] of table) {
    test(name, async () => assert.match(await tryVerify(await buildToken()), message));
  }
});

test('refuses a previously accepted token once it expires or is revoked', async () => {
  const first = await tokens.issue('m1', 60);
  const second = await tokens.issue('m1', 600);
  assert.equal(await tryVerify(first.token), 'good');
  assert.equal(await tryVerify(second.token), 'good');
  now += 64;
  assert.equal(await tryVerify(first.token), 'good', 'within the skew of two clocks');
  now += 1;
  assert.equal(await tryVerify(first.token), 'has expired');
  await revocations.revoke(second.jti, now + 600);
  assert.equal(await tryVerify(second.token), 'is revoked');
  const reopened = createMasterTokenService(
    await loadIdentityKeys(createFolderState(path.join(dir, 'state'))),
    await openRevocationStore(createFolderState(path.join(dir, 'state')), () => now),
    () => now,
    noIdentity,
  );
  await assert.rejects(reopened.verify(second.token, 'm1'), /is revoked/u);
});

test('accepts an earlier default lifetime for ten years, but not one that was chosen since', async () => {
  const lifetimeS = 365 * 86_400;
  const earlier = await sign({ claims: { exp: now + lifetimeS } });
  const chosen = await tokens.issue('m1', lifetimeS);
  now += lifetimeS + TOKEN_EXTENSION_S - 1;
  await tokens.verify(earlier, 'm1');
  assert.equal(await tryVerify(chosen.token), 'has expired');
  now += 1;
  assert.equal(await tryVerify(earlier), 'has expired');
});

test('forgets a revocation once its token must have expired', async () => {
  const jti = 'deadbeef-0000-4000-8000-000000000000';
  await revocations.revoke(jti, now + 10);
  assert.equal(await revocations.isRevoked(jti), true);
  now += TOKEN_EXTENSION_S;
  await revocations.revoke('deadbeef-0000-4000-8000-000000000002', now + 10);
  assert.equal(await revocations.isRevoked(jti), true);
  now += 11;
  await revocations.revoke('deadbeef-0000-4000-8000-000000000001', now + 10);
  assert.equal(await revocations.isRevoked(jti), false);
  await assert.rejects(revocations.revoke('../../etc/passwd-long-enough', now), /jti was not issued/u);
});

test('does not mistake a missing state folder for "nothing is revoked"', async () => {
  const lostDir = path.join(dir, 'lost');
  const lostRevocations = await openRevocationStore(createFolderState(lostDir), () => now);
  assert.equal(await lostRevocations.isRevoked('deadbeef-0000-4000-8000-000000000000'), false);
  await rm(lostDir, { recursive: true });
  await assert.rejects(lostRevocations.isRevoked('deadbeef-0000-4000-8000-000000000000'), {
    code: 'unavailable',
  });
});

test('refuses a key file that lacks its active key, and leaves it untouched', async () => {
  const state = createFolderState(path.join(dir, 'edited'));
  state.open('.');
  await loadIdentityKeys(state);
  const file = state.locate('identity-key.json');
  const content = JSON.stringify({ ...JSON.parse(await readFile(file, 'utf8')), active: keys.active.kid });
  await writeFile(file, content);
  await assert.rejects(loadIdentityKeys(state), {
    code: 'misconfigured',
    message: /identity-key\.json: the active key is not among/u,
  });
  assert.equal(await readFile(file, 'utf8'), content);
});
