import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { parseEnv } from 'node:util';
import { ColonnadeError } from '@colonnade/contracts';
import { readMergerConfig } from './config.ts';

const REQUIRED = { STORE_PATH: '/estate', NATS_NKEY_SEED: 'x' };

test('all invalid settings are reported at once', () => {
  const env = {
    REDIS_URL: 'http://x',
    CACHE: 'maybe',
    MERGER_CLAIM_IDLE_MS: '5',
    MERGER_CONCURRENCY: '0',
    REDIS_SENTINELS: 'a,b',
  };
  assert.throws(
    () => readMergerConfig(env),
    (error) => {
      assert.ok(error instanceof ColonnadeError && error.code === 'misconfigured');
      for (const name of ['STORE_PATH', 'NATS_NKEY_SEED', ...Object.keys(env)]) {
        assert.ok(error.message.includes(name), name);
      }
      return true;
    },
  );
});

test("by default, a request is taken over within a third of a master's usual timeout", () => {
  const config = readMergerConfig(REQUIRED);
  assert.equal(config.pillarenvPolicy, 'entitled');
  assert.ok(config.claimIdleMs <= 2000 / 3);
});

test("Salt.Box's channel needs tokens, and a Redis that is not the bridge's", () => {
  const read = (url: string, overrides: Record<string, string> = {}) =>
    readMergerConfig({
      ...REQUIRED,
      SALT_BOX_REDIS_URL: url,
      SALT_BOX_TOKENS_DIR: '/tokens',
      ...overrides,
    });
  assert.throws(() => read('redis://box', { SALT_BOX_TOKENS_DIR: '' }), /SALT_BOX_TOKENS_DIR: is missing/u);
  assert.throws(() => read('rediss://LOCALHOST/1'), /is the bridge's Redis/u);
  assert.throws(() => read('redis://u:p@box'), /contains a user or password/u);
  assert.throws(() => read('redis://box', { SALT_BOX_REDIS_CA_FILE: '/ca' }), /does not use TLS/u);
  assert.throws(() => read('redis://box', { SALT_BOX_REDIS_SERVER_NAME: 'a' }), /does not use TLS/u);
  assert.throws(() => read('rediss://box', { SALT_BOX_REDIS_SERVER_NAME: '::1' }), /is an IP address/u);
  assert.ok(read('redis://localhost:6380'));
  assert.ok(read('redis://localhost', { REDIS_SENTINELS: 'a:26379' }));
});

test("requiring sealed requests needs a key, and excludes Salt.Box's plain channel", () => {
  const sealed = { ...REQUIRED, BRIDGE_REQUIRE_SEALED: 'true', BRIDGE_KEY_FILES: '/new, /old' };
  assert.deepEqual(readMergerConfig(sealed).bridgeKeyFiles, ['/new', '/old']);
  assert.throws(() => readMergerConfig({ ...sealed, BRIDGE_KEY_FILES: '' }), /BRIDGE_KEY_FILES: is missing/u);
  assert.throws(
    () => readMergerConfig({ ...sealed, SALT_BOX_REDIS_URL: 'redis://box', SALT_BOX_TOKENS_DIR: '/tokens' }),
    /cannot be used with SALT_BOX_REDIS_URL/u,
  );
});

test("Redis's client certificate needs its key, and TLS", () => {
  const read = (overrides: Record<string, string>) => () =>
    readMergerConfig({ STORE_PATH: '/estate', NATS_NKEY_SEED: 'seed', ...overrides });
  assert.throws(read({ REDIS_CERT_FILE: '/crt' }), /REDIS_KEY_FILE: is missing/u);
  assert.throws(read({ REDIS_KEY_FILE: '/key' }), /REDIS_CERT_FILE: is missing/u);
  assert.throws(read({ REDIS_CERT_FILE: '/crt', REDIS_KEY_FILE: '/key' }), /does not use TLS/u);
});

test('the settings that the manual generates for an installation by hand refuse plain requests', () => {
  const page = readFileSync(
    path.join(import.meta.dirname, '../../../docs/operate/install-by-hand.md'),
    'utf8',
  );
  const command = /^(.*) > pillar-merger\.env$/mu.exec(page)?.[1] ?? assert.fail('no step writes the file');
  const settings = parseEnv(execFileSync('sh', ['-c', command], { encoding: 'utf8' }));
  assert.equal(readMergerConfig({ ...REQUIRED, ...settings }).requireSealed, true);
});
