import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { test } from 'node:test';
import {
  ColonnadeError,
  JWKS_MAX_AGE_MS,
  type Jwks,
  type PublicJwk,
  STALE_JWKS_TRUST_MS,
} from '@colonnade/contracts';
import { createKmsPublicKeyCache } from './kms-public-key-cache.ts';

function newKey(kid: string): PublicJwk {
  const { x = '' } = generateKeyPairSync('ed25519').publicKey.export({ format: 'jwk' });
  return { kty: 'OKP', crv: 'Ed25519', x, kid, use: 'sig', alg: 'EdDSA' };
}

function newIssuer(...kids: string[]) {
  const state = {
    keys: kids.map(newKey),
    masterKids: [] as string[],
    reads: 0,
    isAway: false,
    isHung: false,
  };
  const fetchKeys = async (): Promise<Jwks> => {
    state.reads += 1;
    if (state.isAway) throw new ColonnadeError('unavailable', 'away');
    if (state.isHung) await new Promise(() => {});
    return { issuer: 'https://colonnade.example', keys: state.keys, master_kids: state.masterKids };
  };
  return { state, fetchKeys };
}

test('shares one fetch among concurrent callers', async () => {
  const { state, fetchKeys } = newIssuer('a');
  const keys = createKmsPublicKeyCache({ fetchKeys });
  const results = await Promise.all(Array.from({ length: 20 }, () => keys.find('a')));
  assert.ok(results.every((key) => key?.alg === 'EdDSA'));
  assert.equal(await keys.getIssuer(), 'https://colonnade.example');
  assert.equal(state.reads, 1);
});

test('refetches the keys for an unknown kid, at most once per cooldown', async () => {
  const { state, fetchKeys } = newIssuer('a');
  const keys = createKmsPublicKeyCache({ fetchKeys, cooldownMs: 60_000 });
  await keys.find('a');
  for (let i = 0; i < 100; i += 1) assert.equal(await keys.find(`made-up-${i}`), undefined);
  assert.equal(state.reads, 1);
  const eager = createKmsPublicKeyCache({ fetchKeys, cooldownMs: 0 });
  await eager.find('a');
  state.keys.push(newKey('b'));
  assert.ok(await eager.find('b'));
  assert.equal(await eager.find(undefined), undefined);
});

test('keeps using known keys when a fetch fails, and reports an unknown kid as unavailable', async () => {
  const { state, fetchKeys } = newIssuer('a');
  state.isAway = true;
  const keys = createKmsPublicKeyCache({ fetchKeys, cooldownMs: 0, maxAgeMs: 0 });
  await assert.rejects(keys.find('a'), { code: 'kms_unavailable' });
  state.isAway = false;
  assert.ok(await keys.find('a'));
  state.isAway = true;
  assert.ok(await keys.find('a'));
  await assert.rejects(keys.find('b'), { code: 'kms_unavailable' });
});

test('reports an unknown kid as unavailable during the cooldown after a failed fetch', async () => {
  const { state, fetchKeys } = newIssuer('a');
  let now = 0;
  const keys = createKmsPublicKeyCache({ fetchKeys, nowMs: () => now });
  assert.ok(await keys.find('a'));
  state.isAway = true;
  now += 6000;
  for (let i = 0; i < 3; i += 1) {
    await assert.rejects(keys.find('b'), { code: 'kms_unavailable' });
    now += 1;
  }
  assert.equal(state.reads, 2);
  assert.ok(await keys.find('a'));
});

test('trusts keys that cannot be refreshed for a limited time, and recovers after a successful fetch', async () => {
  const { state, fetchKeys } = newIssuer('a', 'm');
  state.masterKids = ['m'];
  let now = 0;
  const keys = createKmsPublicKeyCache({ fetchKeys, cooldownMs: 0, nowMs: () => now });
  assert.ok(await keys.find('a'));
  state.isAway = true;
  now += STALE_JWKS_TRUST_MS;
  assert.ok(await keys.find('a'));
  now += 1;
  await assert.rejects(keys.find('a'), { code: 'kms_unavailable' });
  await assert.rejects(keys.find('b'), { code: 'kms_unavailable' });
  await assert.rejects(keys.getPublishedKeys(), { code: 'kms_unavailable' });
  // Only identity keys can be barred.
  assert.ok(await keys.findMasterKey('m'));
  state.isAway = false;
  now += 1;
  assert.ok(await keys.find('a'));
  assert.equal((await keys.getPublishedKeys()).keys.length, 1);
});

test('drops a barred key at the maximum cache age, however often other keys are looked up', async () => {
  const { state, fetchKeys } = newIssuer('a', 'b');
  let now = 0;
  const keys = createKmsPublicKeyCache({ fetchKeys, nowMs: () => now });
  assert.ok(await keys.find('a'));
  state.keys = state.keys.filter(({ kid }) => kid !== 'a');
  for (; now <= JWKS_MAX_AGE_MS; now += 100) await keys.find('b');
  assert.equal(await keys.find('a'), undefined);
});

test('never makes a frequent caller wait for a fetch, and reuses unchanged key objects', async () => {
  const { state, fetchKeys } = newIssuer('a');
  let now = 0;
  const keys = createKmsPublicKeyCache({ fetchKeys, nowMs: () => now });
  const before = await keys.find('a');
  now = JWKS_MAX_AGE_MS * 0.6;
  state.isHung = true;
  assert.equal(await keys.find('a'), before);
  assert.equal(state.reads, 2);
  const freshKeys = createKmsPublicKeyCache({ fetchKeys, nowMs: () => now });
  state.isHung = false;
  const first = await freshKeys.find('a');
  now += JWKS_MAX_AGE_MS + 1;
  assert.equal(await freshKeys.find('a'), first);
  assert.equal(state.reads, 4);
  state.keys = [newKey('a')];
  now += JWKS_MAX_AGE_MS + 1;
  assert.notEqual(await freshKeys.find('a'), first);
});

test('uses a key for either master tokens or identities, never both', async () => {
  const { state, fetchKeys } = newIssuer('a', 'm');
  state.masterKids = ['m'];
  const keys = createKmsPublicKeyCache({ fetchKeys });
  assert.deepEqual([await keys.find('m'), await keys.findMasterKey('a')], [undefined, undefined]);
  assert.ok((await keys.find('a')) && (await keys.findMasterKey('m')));
  assert.deepEqual(
    (await keys.getPublishedKeys()).keys.map(({ kid }) => kid),
    ['a'],
  );
});
