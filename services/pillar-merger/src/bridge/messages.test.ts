import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, decode, ERROR_CODES, LIMITS, zBridgeReply } from '@colonnade/contracts';
import { parseValue, stringifyCanonical, valuesEqual } from '@colonnade/value';
import { serializeErrorReply, serializeSuccessReply, toBridgeError } from './messages.ts';

test('a successful reply matches the schema and preserves every kind of value', () => {
  const pillar = { a: 1n, b: 1.0, c: -(2n ** 63n), d: [null, true, '\u2028"\\'], e: { $enc: 'x' } };
  const reply = decode(zBridgeReply, serializeSuccessReply('1-2', { clock: 7, pillar }));
  assert.ok(reply.ok);
  assert.equal(reply.clock, 7);
  assert.ok(valuesEqual(reply.pillar, pillar));
});

test('values in a reply keep the order of their keys', () => {
  const value = '{"zeta":1,"22":2,"alpha":{"b":1,"a":2}}';
  for (const name of ['x', '\u{1f600}']) {
    const text = serializeSuccessReply('1-2', { clock: 7, pillar: { [name]: parseValue(value) } });
    assert.ok(text.includes(`"${name}":${value}`));
  }
});

test('a reply is canonical if its values are sorted, for any names and for reused values', () => {
  const shared = { a: [1n], b: 1.0 };
  for (const names of [['b', 'a', 'B', 'é', '10', '9', '__proto__'], ['\uff00', '\u{1f600}', 'a"\\'], []]) {
    const pillar = Object.fromEntries(names.map((name, i) => [name, i % 2 === 0 ? shared : `${i}`]));
    for (const _ of ['first', 'again']) {
      const text = serializeSuccessReply('1-2', { clock: 7, pillar });
      assert.equal(
        text,
        stringifyCanonical({ v: 1n, id: '1-2', ok: true, clock: 7n, collections: [], pillar }),
      );
    }
  }
});

test('a reply over the limit is too_large, counted in bytes', () => {
  const fits = 'x'.repeat(LIMITS.bridgeReplyBytes - 100);
  assert.ok(serializeSuccessReply('1-2', { clock: 7, pillar: { a: fits } }).length > fits.length);
  const isTooLarge = (error: unknown) => error instanceof ColonnadeError && error.code === 'too_large';
  assert.throws(
    () => serializeSuccessReply('1-2', { clock: 7, pillar: { a: `${fits}${'x'.repeat(100)}` } }),
    isTooLarge,
  );
  const wide = '💥'.repeat(LIMITS.bridgeReplyBytes / 4);
  assert.throws(() => serializeSuccessReply('1-2', { clock: 7, pillar: { a: wide } }), isTooLarge);
});

test('every error code maps to a bridge code, and an unknown error reveals nothing', () => {
  for (const code of ERROR_CODES) {
    const reply = decode(
      zBridgeReply,
      serializeErrorReply('1-2', new ColonnadeError(code, 'x'.repeat(3000))),
    );
    assert.equal(reply.ok, false);
  }
  assert.deepEqual(toBridgeError(new ColonnadeError('conflict', 'secret details')), {
    code: 'internal',
    message: 'an unexpected error',
  });
});
