import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readHookRunnerConfig } from '../src/index.ts';

const validEnv = { HOOKS_DIR: '/hooks.d', HOOKS_STATE_DIR: '/state', NATS_NKEY_SEED: 'x' };

test('parses comma-separated lists', () => {
  const config = readHookRunnerConfig({
    ...validEnv,
    HOOKS_IGNORE_SUFFIXES: '.off, ~',
    HOOKS_ENV: 'TZ,http_proxy',
  });
  assert.deepEqual(config.ignoredSuffixes, ['.off', '~']);
  assert.deepEqual(config.allowedEnv, ['TZ', 'http_proxy']);
});

for (const [name, overrides, message] of [
  ['no folder of hooks', { HOOKS_DIR: '' }, /HOOKS_DIR/u],
  ['no state', { HOOKS_STATE_DIR: '' }, /HOOKS_STATE_DIR/u],
  ['a variable that is none', { HOOKS_ENV: 'TZ,A=B' }, /HOOKS_ENV/u],
  ['nothing at once', { HOOKS_CONCURRENCY: '0' }, /HOOKS_CONCURRENCY/u],
  ['a history shorter than the stream', { HOOKS_HISTORY_DAYS: '7' }, /HOOKS_HISTORY_DAYS/u],
  ['output without bound', { HOOKS_OUTPUT_BYTES: '1048577' }, /HOOKS_OUTPUT_BYTES/u],
  ['a standby without the copy', { HOOKS_FAILOVER: 'standby' }, /needs HOOKS_HISTORY_COPY=true/u],
] as const) {
  test(`rejects ${name}`, () => {
    assert.throws(
      () => readHookRunnerConfig({ ...validEnv, ...overrides }),
      (error: Error & { code?: string }) => {
        assert.equal(error.code, 'misconfigured');
        assert.match(error.message, message);
        return true;
      },
    );
  });
}
