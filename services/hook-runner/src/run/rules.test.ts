import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { buildEnvironment } from './environment.ts';
import { DEFAULT_IGNORED_SUFFIXES, hasIgnoredSuffix } from './list-hooks.ts';
import { classifyExit } from './run-hook.ts';

describe('exit codes', () => {
  test('maps every exit code to a status', () => {
    for (let code = 0; code <= 255; code++) {
      const expected = code === 0 ? 'ok' : code >= 32 && code <= 63 ? 'warning' : 'error';
      assert.equal(classifyExit({ code, signal: null }).status, expected, String(code));
    }
  });

  test('the reason says when a code is reserved', () => {
    assert.deepEqual(classifyExit({ code: 64, signal: null }), {
      status: 'error',
      reason: 'exit code 64, which is reserved',
    });
    assert.equal(classifyExit({ code: 63, signal: null }).reason, 'exit code 63');
  });

  for (const signal of ['SIGSEGV', 'SIGKILL', 'SIGTERM', 'SIGPIPE'] as const) {
    test(`${signal} is an error`, () => {
      assert.deepEqual(classifyExit({ code: null, signal }), {
        status: 'error',
        reason: `ended by ${signal}`,
      });
    });
  }
});

describe('ignored suffixes', () => {
  const names: readonly (readonly [string, boolean])[] = [
    ['10-hook', false],
    ['10-hook.sh', false],
    ['10-hook.disabled', true],
    ['10-hook.DISABLED', true],
    ['10-hook_Disabled', true],
    ['10-hook.sh~', true],
    ['.10-hook.swp', true],
    ['10-hook.dpkg-dist', true],
    ['10-hook.RPMNEW', true],
    ['10-disabled', false],
    ['disabled.10', false],
    ['.disabled', true],
  ];
  for (const [name, ignored] of names) {
    test(`${name} ${ignored ? 'is' : 'is not'} ignored`, () => {
      assert.equal(hasIgnoredSuffix(name, DEFAULT_IGNORED_SUFFIXES), ignored);
    });
  }

  test('configured suffixes replace the defaults', () => {
    assert.equal(hasIgnoredSuffix('hook.OFF', ['.off']), true);
    assert.equal(hasIgnoredSuffix('hook.disabled', ['.off']), false);
    assert.equal(hasIgnoredSuffix('hook', []), false);
  });
});

describe('the environment', () => {
  const runnerEnv = {
    PATH: '/bin',
    HOME: '/var/hooks',
    NATS_NKEY_SEED: 'hidden',
    TZ: 'UTC',
    LD_PRELOAD: '/x.so',
  };

  test('contains only the three standard variables, the allowed ones and the parameters', () => {
    assert.deepEqual(buildEnvironment({ RUDDER_NODE_ID: 'web-1' }, runnerEnv, ['TZ', 'ABSENT']), {
      PATH: '/bin',
      HOME: '/var/hooks',
      LANG: 'C.UTF-8',
      TZ: 'UTC',
      RUDDER_NODE_ID: 'web-1',
    });
  });

  test('has defaults for PATH, HOME and LANG', () => {
    assert.deepEqual(Object.keys(buildEnvironment({}, {}, [])), ['PATH', 'HOME', 'LANG']);
  });

  test('a parameter overrides an allowed variable', () => {
    assert.equal(buildEnvironment({ TZ: 'from the event' }, runnerEnv, ['TZ']).TZ, 'from the event');
  });

  const texts = ['', ' ', 'a\nb', '"$(id)" `id` \\', 'schlüssel ✓', 'x'.repeat(131_000)];
  for (const text of texts) {
    test(`passes ${JSON.stringify(text.slice(0, 20))} unchanged`, () => {
      assert.equal(buildEnvironment({ RUDDER_X: text }, runnerEnv, []).RUDDER_X, text);
    });
  }

  const refused: readonly (readonly [string, string, string])[] = [
    ['a NUL', 'RUDDER_X', 'a\0b'],
    ['a name with =', 'RUDDER=X', 'a'],
    ['an empty name', '', 'a'],
    ['a name that begins with a digit', '1X', 'a'],
    ['more than Linux takes', 'RUDDER_X', 'x'.repeat(131_072)],
  ];
  for (const [label, name, value] of refused) {
    test(`refuses ${label}`, () => {
      assert.throws(() => buildEnvironment({ [name]: value }, runnerEnv, []), { code: 'bad_request' });
    });
  }
});
