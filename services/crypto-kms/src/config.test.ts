import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JWKS_CLIENT_CACHE_S, JWKS_MAX_AGE_MS, WORKLOAD_SKEW_S } from '@colonnade/contracts';
import { getKeyPollMs, isPrepublishDelayLongEnough, MIN_PREPUBLISH_S, readKmsConfig } from './config.ts';

test('treats an empty variable as unset, and never prints the KEK', () => {
  const env = { KMS_STATE_DIR: '/state', NATS_NKEY_SEED: 'x', PILLARS_KEK_B64: '', PILLARS_KID: '' };
  const config = readKmsConfig(env);
  assert.equal(config.kekBase64, undefined);
  assert.equal(config.kid, 'core-kek-v1');
  const hidden = JSON.stringify(readKmsConfig({ ...env, PILLARS_KEK_B64: 'hush' }));
  assert.ok(!hidden.includes('hush'));
  assert.throws(
    () => readKmsConfig({ ...env, PILLARS_KID: 'k'.repeat(129) }),
    /PILLARS_KID: is too long; use at most 128/u,
  );
});

test('a new key reaches every cache of published keys before it signs, even through a chain of caches', () => {
  const env = { KMS_STATE_DIR: '/state', NATS_NKEY_SEED: 'x' };
  const read = (seconds?: number) =>
    readKmsConfig({ ...env, KMS_KEY_PREPUBLISH_S: seconds === undefined ? undefined : `${seconds}` });
  for (const seconds of [undefined, MIN_PREPUBLISH_S, 3600]) {
    const config = read(seconds);
    const maxCacheMs = getKeyPollMs(config) + JWKS_MAX_AGE_MS + JWKS_CLIENT_CACHE_S * 1000;
    assert.ok(maxCacheMs + WORKLOAD_SKEW_S * 1000 <= config.keyPrepublishS * 1000, `${maxCacheMs} ms`);
    assert.ok(isPrepublishDelayLongEnough(config), String(seconds));
  }
  for (const seconds of [0, 1, 54, MIN_PREPUBLISH_S - 1])
    assert.ok(!isPrepublishDelayLongEnough(read(seconds)), String(seconds));
});
