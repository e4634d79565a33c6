import assert from 'node:assert/strict';
import { createSecretKey, randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { type ColonnadeError, encodeTree, zEnc } from '@colonnade/contracts';
import { type Kek, type KekProvider, openValue, rewrapDek, sealValue } from '@colonnade/keyring';
import { fromPlain } from '@colonnade/value';

const keks: Kek[] = ['k1', 'k2'].map((kid) => ({ kid, key: createSecretKey(randomBytes(32)) }));
const fakeKeys = (active: number, availableKeks = keks): KekProvider => ({
  active: () => keks[active] as Kek,
  find: (kid) => availableKeks.find((kek) => kek.kid === kid),
  prepare: async () => {},
});
const AAD = 'root:root:base:db';
const PLAIN = fromPlain({ password: 's3cret' });
const getErrorCode = (action: () => unknown) => {
  try {
    action();
  } catch (error) {
    return (error as ColonnadeError).code;
  }
  return 'ok';
};

const { $enc } = sealValue(fakeKeys(0), AAD, PLAIN);
const { kid, dek_wrap_nonce_b64, dek_wrapped_b64 } = $enc;
const wrapping = { kid, dek_wrap_nonce_b64, dek_wrapped_b64 };

test('changes only the wrapping, after which the new key alone can decrypt the value', () => {
  const rewrapped = { $enc: { ...$enc, ...rewrapDek(fakeKeys(1), AAD, wrapping) } };
  assert.equal(rewrapped.$enc.kid, 'k2');
  assert.equal(rewrapped.$enc.ct_b64, $enc.ct_b64);
  assert.deepEqual(openValue(fakeKeys(1, keks.slice(1)), AAD, encodeTree(zEnc, rewrapped)), PLAIN);
  assert.equal(
    getErrorCode(() => openValue(fakeKeys(1, keks.slice(1)), AAD, encodeTree(zEnc, { $enc }))),
    'kid_unknown',
  );
  const secondWrapping = rewrapDek(fakeKeys(1), AAD, wrapping);
  assert.notEqual(secondWrapping.dek_wrap_nonce_b64, rewrapped.$enc.dek_wrap_nonce_b64);
});

test('leaves a value alone if it already uses the active key', () => {
  assert.deepEqual(rewrapDek(fakeKeys(0), AAD, wrapping), wrapping);
});

test('refuses a wrapping that has the wrong context, uses an unknown key or was modified', () => {
  const flip = (text: string) => (text.startsWith('A') ? 'B' : 'A') + text.slice(1);
  for (const [code, changed, aad] of [
    ['decrypt_failed', {}, 'root:root:base:other'],
    ['decrypt_failed', { kid: 'k2' }, AAD],
    ['decrypt_failed', { dek_wrap_nonce_b64: flip(dek_wrap_nonce_b64) }, AAD],
    ['decrypt_failed', { dek_wrapped_b64: flip(dek_wrapped_b64) }, AAD],
    ['kid_unknown', { kid: 'k3' }, AAD],
    ['value_invalid', { dek_wrapped_b64: `${dek_wrapped_b64}AAAA` }, AAD],
    ['value_invalid', { dek_wrap_nonce_b64: ' ' }, AAD],
  ] as const)
    assert.equal(
      getErrorCode(() => rewrapDek(fakeKeys(1), aad, { ...wrapping, ...changed })),
      code,
      JSON.stringify(changed),
    );
});
